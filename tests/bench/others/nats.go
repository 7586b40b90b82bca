package main

import (
	"context"
	"log"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// NATS acknowledges each record separately, so a batch is that many records in flight.
type natsStream struct {
	js      jetstream.JetStream
	name    string
	pending chan jetstream.PubAckFuture
}

// createNats returns the name of the stream's leader. It retries until the cluster has formed.
func createNats(addresses, name string) string {
	js := must(jetstream.New(must(nats.Connect(addresses))))
	defer js.Conn().Close()
	config := jetstream.StreamConfig{Name: name, Replicas: 3, Storage: jetstream.FileStorage}
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		stream, err := js.CreateStream(context.Background(), config)
		if err == nil {
			return stream.CachedInfo().Cluster.Leader
		}
		if time.Now().After(end) {
			log.Fatal(err)
		}
	}
}

// openNats connects to the stream's leader, as the clients of the other systems do.
func openNats(addresses, name string, inFlight int) system {
	leader := createNats(addresses, name)
	for address := range strings.SplitSeq(addresses, ",") {
		conn := must(nats.Connect(address))
		if conn.ConnectedServerName() == leader {
			js := must(jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(2*inFlight)))
			return &natsStream{js, name, make(chan jetstream.PubAckFuture, inFlight)}
		}
		conn.Close()
	}
	log.Fatal("no server has the name ", leader)
	return nil
}

func (s *natsStream) send(record []byte, count int) {
	for range count {
		s.pending <- must(s.js.PublishAsync(s.name, record))
	}
}

func (s *natsStream) await() {
	future := <-s.pending
	select {
	case <-future.Ok():
	case err := <-future.Err():
		log.Fatal(err)
	}
}

func (s *natsStream) consume(count int) {
	config := jetstream.OrderedConsumerConfig{}
	consumer := must(s.js.OrderedConsumer(context.Background(), s.name, config))
	messages := must(consumer.Messages(jetstream.PullMaxMessages(5000)))
	for range count {
		must(messages.Next())
	}
}
