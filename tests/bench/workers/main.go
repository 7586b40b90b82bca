// The load of ../queues: members that work through one queue with three replicas. It prints a line
// after each step, and goes on when it reads one.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	recordBytes = 100
	fillChunk   = 5000
	recordsMax  = 1000000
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
func backlog(q queue) (count int) {
	limit := *span * time.Duration(min(*batch, 2))
	for began := time.Now(); count < min(recordsMax, 100000**batch) && time.Since(began) < limit; {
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

// pause lets each member take a record every 20 ms. After the kill it waits for as many deliveries
// as take a second, and prints the longest time without one.
func pause(q queue, all []member) {
	deliveries := make(chan time.Time, fillChunk)
	deadline := time.Now().Add(failoverMax)
	for _, turn := range all {
		go func() {
			for turn(deadline) > 0 {
				deliveries <- time.Now()
				time.Sleep(20 * time.Millisecond)
			}
		}()
	}
	last, longest := <-deliveries, time.Duration(0)
	await := func(count int) {
		for range count {
			select {
			case at := <-deliveries:
				last, longest = at, max(longest, at.Sub(last))
			case <-time.After(time.Until(deadline)):
				log.Fatal("the deliveries do not go on")
			}
		}
	}
	await(50 * len(all))
	step("leader", q.leader())
	longest = 0
	await(len(deliveries) + 50*len(all))
	step("paused", longest.Seconds())
}

func main() {
	flag.Parse()
	time.AfterFunc(3*time.Minute, func() { log.Fatal("the load takes more than three minutes") })
	q := map[string]func() queue{"kafka": openShareGroup, "rabbitmq": openQuorumQueue}[*kind]()
	all := q.join(*members)
	if *failover {
		q.fill(fillChunk)
		pause(q, all)
		return
	}
	count := backlog(q)
	step("ready")
	drain(all, count)
}
