// The load for NATS JetStream and RabbitMQ streams, each with its makers' client. It has the
// arguments and the steps that ../steps.h describes, after a first argument "nats" or "rabbitmq".
package main

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"
)

const recordBytes = 1024

// A stream with three replicas.
type system interface {
	// send does not wait for the acknowledgements.
	send(record []byte, count int)
	// await waits for the acknowledgement of the oldest record that has none yet.
	await()
}

// A system whose records are also read back.
type reader interface {
	consume(count int)
}

type load struct {
	count, batch, window, rate int
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// step prints a line, and ends the program unless it is told to go on.
func step(in *bufio.Scanner, words ...any) {
	fmt.Println(words...)
	if !in.Scan() {
		os.Exit(0)
	}
}

// sleepUntil does not use Go's timers, which wake an idle program a millisecond late.
func sleepUntil(due time.Time) {
	for left := time.Until(due); left > 0; left = time.Until(due) {
		nap := syscall.NsecToTimespec(left.Nanoseconds())
		_ = syscall.Nanosleep(&nap, nil)
	}
}

// produce returns the milliseconds of each batch, sorted.
func produce(s system, l load) []float64 {
	record := make([]byte, recordBytes)
	must(rand.Read(record))
	sent := make(chan time.Time, l.window)
	room := make(chan bool, l.window)
	go func() {
		began := time.Now()
		for i := 0; i < l.count; i += l.batch {
			room <- true
			due := time.Now()
			if l.rate > 0 {
				due = began.Add(time.Duration(i) * time.Second / time.Duration(l.rate))
				sleepUntil(due)
			}
			s.send(record, l.batch)
			sent <- due
		}
		close(sent)
	}()
	var took []float64
	for due := range sent {
		for range l.batch {
			s.await()
		}
		took = append(took, time.Since(due).Seconds()*1000)
		<-room
	}
	slices.Sort(took)
	return took
}

func main() {
	systems := map[string]func(address, name string, inFlight int) system{
		"nats": openNats, "rabbitmq": openRabbit}
	if len(os.Args) != 8 || systems[os.Args[1]] == nil {
		log.Fatal("usage: others nats|rabbitmq ADDRESSES NAME COUNT BATCH WINDOW RATE")
	}
	time.AfterFunc(2*time.Minute, func() { log.Fatal("the load takes more than two minutes") })
	number := func(i int) int { return must(strconv.Atoi(os.Args[i])) }
	l := load{count: number(4), batch: number(5), window: number(6), rate: number(7)}
	s := systems[os.Args[1]](os.Args[2], os.Args[3], l.batch*l.window)
	in := bufio.NewScanner(os.Stdin)
	produce(s, load{count: 1, batch: 1, window: 1})
	step(in, "ready")

	began := time.Now()
	took := produce(s, l)
	step(in, "produced", time.Since(began).Seconds(), took[len(took)/2], took[len(took)*99/100])

	began = time.Now()
	s.(reader).consume(l.count)
	step(in, "consumed", time.Since(began).Seconds())
}
