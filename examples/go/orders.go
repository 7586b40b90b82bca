// Publishes or subscribes to numbered orders, until Ctrl-C: orders publish|subscribe
package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const (
	topic = "orders-go"
	group = "billing-go"
)

func connect(options ...kgo.Opt) *kgo.Client {
	servers := cmp.Or(os.Getenv("KAFKA_SERVERS"), "127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094")
	options = append(options,
		kgo.SeedBrokers(strings.Split(servers, ",")...),
		// Without a logger, the client retries in silence.
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))
	if user := os.Getenv("KAFKA_USER"); user != "" {
		pem, err := os.ReadFile(os.Getenv("KAFKA_CA_FILE"))
		if err != nil {
			log.Fatalf("cannot read KAFKA_CA_FILE: %v", err)
		}
		authority := x509.NewCertPool()
		if !authority.AppendCertsFromPEM(pem) {
			log.Fatal("KAFKA_CA_FILE has no certificate")
		}
		options = append(options,
			kgo.DialTLSConfig(&tls.Config{RootCAs: authority}),
			kgo.SASL(scram.Auth{User: user, Pass: os.Getenv("KAFKA_PASSWORD")}.AsSha512Mechanism()))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func show(verb string, record *kgo.Record) {
	fmt.Printf("%s %s: partition %d, offset %d\n",
		verb, record.Value, record.Partition, record.Offset)
}

func onDelivery(record *kgo.Record, err error) {
	if err != nil {
		log.Printf("could not send %s: %v", record.Value, err)
	} else {
		show("sent", record)
	}
}

func publish(running context.Context) {
	// Wait until the record is on the disks of all in-sync replicas. This client is idempotent
	// by default, so its retries make no duplicate, and keep the order.
	client := connect(kgo.RequiredAcks(kgo.AllISRAcks()), kgo.DefaultProduceTopic(topic))
	defer client.Close()
	for number := 1; running.Err() == nil; number++ {
		// Records with the same key go to the same partition, and so stay in order.
		key, value := fmt.Sprint("customer-", number%20), fmt.Sprint("order-", number)
		client.Produce(context.Background(), kgo.KeyStringRecord(key, value), onDelivery)
		time.Sleep(200 * time.Millisecond)
	}
	if err := client.Flush(context.Background()); err != nil {
		log.Print(err)
	}
}

func subscribe(running context.Context) {
	client := connect(
		kgo.ConsumeTopics(topic),
		// The members of a group share the partitions.
		kgo.ConsumerGroup(group),
		// A new group begins with the oldest record.
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		// Commit only what MarkCommitRecords has marked.
		kgo.AutoCommitMarks())
	defer client.Close()
	for running.Err() == nil {
		fetches := client.PollFetches(running)
		if err := fetches.Err(); err != nil && running.Err() == nil {
			log.Printf("could not receive: %v", err)
		}
		for _, record := range fetches.Records() {
			show("received", record)
			client.MarkCommitRecords(record)
		}
	}
}

func main() {
	running, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	context.AfterFunc(running, stop) // A second Ctrl-C ends the program at once.
	switch strings.Join(os.Args[1:], " ") {
	case "publish":
		publish(running)
	case "subscribe":
		subscribe(running)
	default:
		log.Fatal("usage: orders publish|subscribe")
	}
}
