package main

import (
	"log"
	"strings"
	"time"

	"github.com/rabbitmq/rabbitmq-stream-go-client/pkg/amqp"
	"github.com/rabbitmq/rabbitmq-stream-go-client/pkg/message"
	"github.com/rabbitmq/rabbitmq-stream-go-client/pkg/stream"
)

type rabbitStream struct {
	producer  *stream.Producer
	confirmed chan bool
}

func openRabbit(addresses, name string, inFlight int) system {
	first, _, _ := strings.Cut(addresses, ",")
	options := stream.NewEnvironmentOptions().SetUri("rabbitmq-stream://guest:guest@" + first)
	env := must(stream.NewEnvironment(options.SetNoDelay(true)))
	check(env.DeclareStream(name, stream.NewStreamOptions()))
	for end := time.Now().Add(time.Minute); len(must(env.StreamMetaData(name)).Replicas) < 2; {
		if time.Now().After(end) {
			log.Fatal("the stream does not get two followers")
		}
		time.Sleep(100 * time.Millisecond)
	}
	s := &rabbitStream{must(env.NewProducer(name, nil)), make(chan bool, inFlight)}
	confirmations := s.producer.NotifyPublishConfirmation()
	go func() {
		for some := range confirmations {
			for _, one := range some {
				s.confirmed <- one.IsConfirmed()
			}
		}
	}()
	return s
}

func (s *rabbitStream) send(record []byte, count int) {
	batch := make([]message.StreamMessage, count)
	for i := range batch {
		batch[i] = amqp.NewMessage(record)
	}
	check(s.producer.BatchSend(batch))
}

func (s *rabbitStream) await() {
	if !<-s.confirmed {
		log.Fatal("a record was not confirmed")
	}
}
