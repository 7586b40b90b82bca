package main

import (
	"log"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// A quorum queue of RabbitMQ, with its makers' client. The first node leads it.
type quorumQueue struct {
	channel   *amqp.Channel
	confirmed chan amqp.Confirmation
}

func connect(node int) *amqp.Channel {
	address := strings.Split(*addresses, ",")[node-1]
	return must(must(amqp.Dial("amqp://guest:guest@" + address)).Channel())
}

func openQuorumQueue() queue {
	c := connect(1)
	must(c.QueueDeclare(*name, true, false, false, false, amqp.Table{"x-queue-type": "quorum"}))
	check(c.Confirm(false))
	return quorumQueue{c, c.NotifyPublish(make(chan amqp.Confirmation, recordsMax))}
}

func (q quorumQueue) fill(count int) {
	record := amqp.Publishing{Body: make([]byte, recordBytes), DeliveryMode: amqp.Persistent}
	for range count {
		check(q.channel.Publish("", *name, false, false, record))
	}
	for range count {
		if !(<-q.confirmed).Ack {
			log.Fatal("a record was not confirmed")
		}
	}
}

// RabbitMQ does not answer an acknowledgement. But with a prefetch count of one batch, the next
// records come only when the acknowledgement is stored.
func consumer(c *amqp.Channel) member {
	var deliveries <-chan amqp.Delivery
	var last uint64
	check(c.Qos(*batch, 0, false))
	return func(deadline time.Time) (got int) {
		if deliveries == nil {
			deliveries = must(c.Consume(*name, "", false, false, false, false, nil))
		} else {
			check(c.Ack(last, true))
		}
		over := time.After(time.Until(deadline))
		for ; got < *batch; got++ {
			select {
			case delivery, open := <-deliveries:
				if !open {
					log.Fatal("the channel was closed")
				}
				last = delivery.DeliveryTag
			case <-over:
				return 0
			}
		}
		return got
	}
}

// Members are at the leader, which is fastest. For a failover they are at a node that stays.
func (q quorumQueue) join(count int) (all []member) {
	node := 1
	if *failover {
		node = 2
	}
	for range count {
		all = append(all, consumer(connect(node)))
	}
	return all
}

func (q quorumQueue) leader() int {
	return 1
}
