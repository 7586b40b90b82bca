// The load of many producers on many partitions, with franz-go. Records go to a random
// partition, and are acknowledged by all replicas. One consumer reads them as they come.
//
// It creates the topic, warms up, and prints three lines:
//
//	measuring
//	acknowledged RECORDS SECONDS
//	latency P50_MS P99_MS MAX_MS     a record's time begins when it was due
//
// With -trace it sends until its input ends, and then prints DUE_UNIX_S MS for each record.
// With -fill it only writes that many records, and with -read it only reads that many.
package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

var (
	brokers    = flag.String("brokers", "", "addresses, with commas between them")
	authority  = flag.String("authority", "", "a PEM file; with it, TLS and a login")
	topic      = flag.String("topic", "wide", "its name")
	setting    = flag.String("setting", "", "KEY=VALUE for the topic")
	partitions = flag.Int("partitions", 100, "of the topic")
	replicas   = flag.Int("replicas", 3, "of each partition")
	size       = flag.Int("size", 1024, "bytes of a value")
	keys       = flag.Bool("keys", false, "records have keys")
	producers  = flag.Int("producers", 4, "clients, each with its own connections")
	rate       = flag.Int("rate", 0, "records a second; 0: as many as possible")
	warmUp     = flag.Duration("warm-up", time.Second, "of load that is not measured")
	duration   = flag.Duration("duration", 4*time.Second, "of the measurement")
	fill       = flag.Int("fill", 0, "records to write, without a measurement")
	read       = flag.Int("read", 0, "records to read from the start, without a measurement")
	backoff    = flag.Duration("backoff", 0, "added to the wait at each retry; 0: franz-go's own")
	trace      = flag.Bool("trace", false, "print the time of each record; needs a rate")

	forever = context.Background()
	value   []byte
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func client(options ...kgo.Opt) *kgo.Client {
	if *authority != "" {
		pem, err := os.ReadFile(*authority)
		must(err)
		trusted := x509.NewCertPool()
		trusted.AppendCertsFromPEM(pem)
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: trusted}),
			kgo.SASL(plain.Auth{User: "a", Pass: "b"}.AsMechanism()))
	}
	if *backoff > 0 {
		options = append(options, kgo.RetryBackoffFn(func(tries int) time.Duration {
			return time.Duration(tries) * *backoff
		}))
	}
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*brokers, ",")...),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.DisableClientMetrics())...)
	must(err)
	return c
}

func producer() *kgo.Client {
	return client(kgo.DefaultProduceTopic(*topic), kgo.ProducerLinger(5*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordDeliveryTimeout(2*time.Minute))
}

// Returns when each partition has taken a record.
func topicCreate(c *kgo.Client) {
	spec := kmsg.NewCreateTopicsRequestTopic()
	spec.Topic, spec.NumPartitions = *topic, int32(*partitions)
	spec.ReplicationFactor = int16(*replicas)
	if key, text, found := strings.Cut(*setting, "="); found {
		spec.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: key, Value: &text}}
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, spec)
	answer, err := request.RequestWith(forever, c)
	must(err)
	must(kerr.ErrorForCode(answer.Topics[0].ErrorCode))
	write(c, *partitions, 1)
}

// Writes to the partitions in turn, `run` records to each.
func write(c *kgo.Client, count, run int) {
	for i := range count {
		c.Produce(forever, &kgo.Record{Value: value, Partition: int32(i / run % *partitions)},
			func(_ *kgo.Record, err error) { must(err) })
	}
	must(c.Flush(forever))
}

// With a negative count it never returns.
func consume(count int) {
	c := client(kgo.ConsumeTopics(*topic))
	for seen := 0; count < 0 || seen < count; {
		seen += c.PollFetches(forever).NumRecords()
	}
}

type sample struct {
	due  time.Time
	took time.Duration
}

type measurement struct {
	from, until  time.Time
	stopped      atomic.Pointer[time.Time] // ends a measurement before `until`
	acknowledged atomic.Int64
	open         sync.WaitGroup // senders, and measured records without an answer
	lock         sync.Mutex
	samples      []sample
}

func (m *measurement) send(c *kgo.Client, due time.Time) {
	timed := due.After(m.from)
	if timed {
		m.open.Add(1)
	}
	record := &kgo.Record{Value: value, Partition: rand.Int32N(int32(*partitions)), Timestamp: due}
	if *keys {
		record.Key = strconv.AppendUint(nil, rand.Uint64(), 16)
	}
	c.Produce(forever, record, func(_ *kgo.Record, err error) {
		must(err)
		m.acknowledged.Add(1)
		if timed {
			m.lock.Lock()
			m.samples = append(m.samples, sample{due, time.Since(due)})
			m.lock.Unlock()
			m.open.Done()
		}
	})
}

func (m *measurement) pace(clients []*kgo.Client) {
	began := time.Now()
	for i := 0; ; i++ {
		due := began.Add(time.Duration(i) * time.Second / time.Duration(*rate))
		if at := m.stopped.Load(); due.After(m.until) || at != nil && due.After(*at) {
			return
		}
		if wait := time.Until(due); wait > 0 {
			time.Sleep(max(wait, time.Millisecond)) // shorter sleeps would cost a tenth of a core
		}
		m.send(clients[i%len(clients)], due)
	}
}

func (m *measurement) flood(c *kgo.Client) {
	for now := time.Now(); now.Before(m.until); now = time.Now() {
		m.send(c, now)
	}
}

func measure(clients []*kgo.Client) {
	m := &measurement{from: time.Now().Add(*warmUp)}
	m.until = m.from.Add(*duration)
	if *rate > 0 {
		m.open.Go(func() { m.pace(clients) })
	} else {
		for _, c := range clients {
			m.open.Go(func() { m.flood(c) })
		}
	}
	time.Sleep(time.Until(m.from))
	before, began := m.acknowledged.Load(), time.Now()
	fmt.Println("measuring")
	time.Sleep(time.Until(m.until))
	fmt.Println("acknowledged", m.acknowledged.Load()-before, time.Since(began).Seconds())
	m.open.Wait()
	if len(m.samples) == 0 {
		log.Fatal("no record was sent in the time of the measurement")
	}
	slices.SortFunc(m.samples, func(a, b sample) int { return cmp.Compare(a.took, b.took) })
	ms := func(rank int) float64 { return m.samples[rank].took.Seconds() * 1000 }
	count := len(m.samples)
	fmt.Println("latency", ms(count/2), ms(count*99/100), ms(count-1))
}

// It prints only at the end, so that no record waits for the output.
func follow(clients []*kgo.Client) {
	m := &measurement{from: time.Now(), until: time.Now().Add(24 * time.Hour)}
	m.open.Go(func() { m.pace(clients) })
	fmt.Println("measuring")
	_, err := io.Copy(io.Discard, os.Stdin)
	must(err)
	now := time.Now()
	m.stopped.Store(&now)
	m.open.Wait()
	out := bufio.NewWriter(os.Stdout)
	for _, s := range m.samples {
		fmt.Fprintf(out, "%.6f %.3f\n", float64(s.due.UnixMicro())/1e6, s.took.Seconds()*1000)
	}
	must(out.Flush())
}

func main() {
	flag.Parse()
	debug.SetGCPercent(400)
	value = make([]byte, *size)
	rand.NewChaCha8([32]byte{}).Read(value)
	if *read > 0 {
		consume(*read)
		return
	}
	clients := []*kgo.Client{producer()}
	topicCreate(clients[0])
	if *fill > 0 {
		write(clients[0], *fill, 900)
		return
	}
	for len(clients) < *producers {
		clients = append(clients, producer())
		write(clients[len(clients)-1], min(*partitions, 3), 1) // connects to each broker
	}
	go consume(-1)
	if *trace {
		follow(clients)
	} else {
		measure(clients)
	}
}
