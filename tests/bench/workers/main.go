// The load of ../queues: members that work through one queue with three replicas. It prints a line
// after each step, and goes on when it reads one.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	recordBytes = 100
	fillChunk   = 5000
	recordsMax  = 1000000
	pacedTurns  = 50
	failoverMax = 60 * time.Second
)

var (
	kind      = flag.String("kind", "kafka", "kafka or rabbitmq")
	addresses = flag.String("addresses", "", "of the three nodes")
	name      = flag.String("name", "", "of a new queue")
	members   = flag.Int("members", 1, "")
	batch     = flag.Int("batch", 1, "records that a member takes and acknowledges at a time")
	span      = flag.Duration("time", 2*time.Second, "of the measurement")
	delayed   = flag.Int("delayed", 0, "records in front of the others that are due in an hour or more")
	jobs      = flag.Int("jobs", 0, "measure how busy the members are with so many uneven jobs")
	worker    = flag.String("worker", "", "with -jobs: this binary of Millrace is the client")
	failover  = flag.Bool("failover", false, "measure the longest pause, while the leader is killed")
)

type queue interface {
	// fill returns when the records are stored.
	fill(count int)
	// join returns members that are ready to work.
	join(count int) []member
	// leader returns the node's number.
	leader() int
}

// A member's turn acknowledges the records of its last turn, and waits for the next ones. It returns
// how many it got, which is 0 after the deadline.
type member func(deadline time.Time) int

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

var in = bufio.NewScanner(os.Stdin)

func step(words ...any) {
	fmt.Println(words...)
	if !in.Scan() {
		os.Exit(0)
	}
}

// backlog fills the queue for as long as the measurement will take, or twice that for batches.
// Each member has five turns at least.
func backlog(q queue) (count int) {
	limit := *span * time.Duration(min(*batch, 2))
	least, most := 5**members**batch, min(recordsMax, 100000**batch)
	for began := time.Now(); count < least || (count < most && time.Since(began) < limit); {
		q.fill(fillChunk)
		count += fillChunk
	}
	return count
}

// drain ends early when the queue is nearly empty, so that no turn waits for lack of records.
func drain(all []member, count int) {
	var lock sync.Mutex
	var running sync.WaitGroup
	var turns []float64
	taken, began := 0, time.Now()
	last, deadline := began, began.Add(*span)
	for _, turn := range all {
		running.Go(func() {
			for more := true; more; {
				asked := time.Now()
				got := turn(deadline)
				lock.Lock()
				if more = got > 0 && taken < count-len(all)**batch; more {
					taken, last = taken+got, time.Now()
					turns = append(turns, last.Sub(asked).Seconds()*1000)
				}
				lock.Unlock()
			}
		})
	}
	running.Wait()
	if taken == 0 {
		log.Fatal("no record was delivered")
	}
	slices.Sort(turns)
	step("drained", taken, last.Sub(began).Seconds(), turns[len(turns)/2], turns[len(turns)*99/100])
}

// pause lets each member take a record every 20 ms. It prints the longest turn of any member, once
// each has had 50 turns after the kill.
func pause(q queue, all []member) {
	var started sync.WaitGroup
	var killed atomic.Bool
	longest := make(chan time.Duration)
	deadline := time.Now().Add(failoverMax)
	for _, turn := range all {
		started.Add(1)
		go func() {
			var own time.Duration
			for before, after := 0, 0; after < pacedTurns; time.Sleep(20 * time.Millisecond) {
				asked := time.Now()
				if turn(deadline) == 0 {
					log.Fatal("the deliveries do not go on")
				}
				if killed.Load() {
					own, after = max(own, time.Since(asked)), after+1
				} else if before++; before == pacedTurns {
					started.Done()
				}
			}
			longest <- own
		}()
	}
	started.Wait()
	step("leader", q.leader())
	killed.Store(true)
	var found time.Duration
	for range all {
		found = max(found, <-longest)
	}
	step("paused", found.Seconds())
}

func main() {
	flag.Parse()
	debug.SetGCPercent(800) // the load shares its cores with the servers
	time.AfterFunc(3*time.Minute, func() { log.Fatal("the load takes more than three minutes") })
	q := map[string]func() queue{"kafka": openShareGroup, "rabbitmq": openQuorumQueue}[*kind]()
	all := q.join(*members)
	if *jobs > 0 {
		uneven(q, all)
		return
	}
	if *failover {
		q.fill(fillChunk)
		pause(q, all)
		return
	}
	count := backlog(q)
	step("ready")
	drain(all, count)
}
