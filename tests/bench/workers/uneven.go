package main

import (
	"bufio"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	unevenPartitions = 6
	warmUp           = 4 * time.Second // for the assignment to settle
	warmUpJob        = 100 * time.Millisecond
)

// Every system gets these lengths, in the order in which its jobs begin.
func lengths(count int) (all []time.Duration) {
	for n := range count {
		length := 50 * time.Millisecond
		if n%100 == 0 {
			length *= 100
		} else if n%10 == 0 {
			length *= 10
		}
		all = append(all, length)
	}
	rand.New(rand.NewPCG(1, 1)).Shuffle(count, func(i, k int) { all[i], all[k] = all[k], all[i] })
	return all
}

// command is a `millrace queue consume`. Its job ends with the next turn.
func command() member {
	jobs, ends, err := os.Pipe()
	check(err)
	c := exec.Command(*worker, "queue", "consume", *name, *name, "-b", *addresses,
		"--exec", "echo; read end <&3")
	c.ExtraFiles, c.Stderr = []*os.File{jobs}, os.Stderr
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	begun, works := bufio.NewReader(must(c.StdoutPipe())), false
	check(c.Start())
	return func(time.Time) int {
		if works {
			must(ends.WriteString("\n"))
		}
		must(begun.ReadString('\n'))
		works = true
		return 1
	}
}

type job struct{ began, ended time.Time }

// A crew sleeps through its jobs.
type crew struct {
	sync.Mutex
	lengths chan time.Duration
	open    sync.WaitGroup
	done    []job
	worked  map[int]bool
}

func (c *crew) work(number int, turn member) {
	for turn(time.Now().Add(time.Hour)) > 0 {
		began := time.Now()
		time.Sleep(<-c.lengths)
		c.Lock()
		c.done, c.worked[number] = append(c.done, job{began, time.Now()}), true
		c.Unlock()
		c.open.Done()
	}
}

func (c *crew) run(q queue, lengths []time.Duration) {
	c.done = nil
	c.open.Add(len(lengths))
	for _, length := range lengths {
		c.lengths <- length
	}
	q.fill(len(lengths))
	c.open.Wait()
}

// uneven prints how busy the members were until all jobs had begun, and until 99 % had, and
// the time for all. A client that fetches ahead keeps the last few jobs behind a long one.
func uneven(q queue, all []member) {
	c := crew{lengths: make(chan time.Duration, *jobs+3*len(all)), worked: map[int]bool{}}
	for number, turn := range all {
		go c.work(number, turn)
	}
	for began := time.Now(); len(c.worked) < len(all) || time.Since(began) < warmUp; {
		c.run(q, slices.Repeat([]time.Duration{warmUpJob}, 3*len(all)))
	}
	c.run(q, lengths(*jobs))
	slices.SortFunc(c.done, func(a, b job) int { return a.began.Compare(b.began) })
	busy := func(count int) (percent float64) {
		end := c.done[count-1].began
		for _, j := range c.done[:count] {
			percent += 100 * min(j.ended.Sub(j.began), end.Sub(j.began)).Seconds()
		}
		return percent / float64(len(all)) / end.Sub(c.done[0].began).Seconds()
	}
	step("worked", busy(*jobs), busy(*jobs*99/100), time.Since(c.done[0].began).Seconds())
}
