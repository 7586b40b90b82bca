package main

import (
	"context"
	"log"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A share group, with franz-go.
type shareGroup struct {
	*kgo.Client
	admin *kadm.Client
}

var background = context.Background()

// The client's own pauses are short, so that a failover shows the time of the servers.
func client(options ...kgo.Opt) *kgo.Client {
	return must(kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*addresses, ",")...),
		kgo.MetadataMinAge(50*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }))...))
}

func openShareGroup() queue {
	q := shareGroup{Client: client(kgo.DefaultProduceTopic(*name), kgo.UnknownTopicRetries(200),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.ProducerBatchMaxBytes(16384), kgo.ProducerBatchCompression(kgo.NoCompression()))}
	q.admin = kadm.NewClient(q.Client)
	partitions := int32(1)
	if *jobs > 0 {
		partitions = unevenPartitions
	}
	must(q.admin.CreateTopic(background, partitions, 3, nil, *name))
	settings := map[string]string{"share.auto.offset.reset": "earliest"}
	if *delayed > 0 {
		settings["share.delay.header"] = "due"
	}
	group := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: *name}
	for key, value := range settings {
		group.Configs = append(group.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, group)
	check(kerr.ErrorForCode(must(request.RequestWith(background, q)).Resources[0].ErrorCode))
	return q
}

func (q shareGroup) produce(count int, headers func() []kgo.RecordHeader) {
	value := make([]byte, recordBytes)
	for range count {
		q.Produce(background, &kgo.Record{Value: value, Headers: headers()},
			func(_ *kgo.Record, err error) { check(err) })
	}
	check(q.Flush(background))
}

func (q shareGroup) fill(count int) {
	q.produce(count, func() []kgo.RecordHeader { return nil })
}

// Each delayed record has a time of its own, in no order.
func someTime() []kgo.RecordHeader {
	due := time.Now().Add(time.Hour + rand.N(24*time.Hour)).UnixMilli()
	return []kgo.RecordHeader{{Key: "due", Value: strconv.AppendInt(nil, due, 10)}}
}

// Apache Kafka walks through all that a fetch may return. The default of 50 MB makes it very slow.
func newConsumer() *kgo.Client {
	return client(kgo.ConsumeTopics(*name), kgo.ShareGroup(*name), kgo.ShareMaxRecords(int32(*batch)),
		kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(500*time.Millisecond),
		kgo.FetchMaxBytes(int32(32768+2*recordBytes**batch)),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if !*failover {
				check(results.Error())
			}
		}))
}

// A poll accepts the records of the last one. The next records come when that is stored.
func memberOf(c *kgo.Client) member {
	return func(deadline time.Time) (got int) {
		ctx, cancel := context.WithDeadline(background, deadline)
		defer cancel()
		for got == 0 && ctx.Err() == nil {
			got = c.PollFetches(ctx).NumRecords()
		}
		return got
	}
}

// join gives each member one turn, so that the measurement does not include their start.
func (q shareGroup) join(count int) (all []member) {
	if *jobs > 0 { // uneven() does that itself
		for range count {
			if *worker != "" {
				all = append(all, command())
			} else {
				all = append(all, memberOf(newConsumer()))
			}
		}
		return all
	}
	q.produce(*delayed, someTime)
	ready := make(chan bool, count)
	for range count {
		c := newConsumer()
		all = append(all, memberOf(c))
		go func() {
			got := memberOf(c)(time.Now().Add(2 * time.Minute))
			c.MarkAcks(kgo.AckAccept)
			ready <- got > 0 && c.FlushAcks(background) == nil
		}()
	}
	q.fill(2 * count * *batch) // the client may fetch ahead
	for range count {
		if !<-ready {
			log.Fatal("a member gets no records")
		}
	}
	return all
}

func (q shareGroup) leader() int {
	return int(must(q.admin.ListTopics(background, *name))[*name].Partitions[0].Leader)
}
