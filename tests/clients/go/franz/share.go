package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	. "millrace/clients/scenario"
)

// newQueue returns a topic with `count` records, and a share group that begins with the first.
func newQueue(partitions int32, count int) (topic, group string) {
	topic, group = newTopic(partitions), Unique("queue")
	producer := client()
	defer producer.Close()
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")}}}}
	Check(Got(request.RequestWith(Context(), producer)).Resources[0].ErrorCode == 0, "the setting")
	Settle()
	var records []*kgo.Record
	for i := range count {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(i) % partitions,
			Value: fmt.Append(nil, i)})
	}
	Do(producer.ProduceSync(Context(), records...).FirstErr())
	return topic, group
}

// worker is a member. `refused` has the first error of its acknowledgements.
type worker struct {
	*kgo.Client
	refused chan error
}

func newWorker(topic, group string, options ...kgo.Opt) worker {
	w := worker{refused: make(chan error, 1)}
	w.Client = client(append(options, kgo.ConsumeTopics(topic), kgo.ShareGroup(group),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, one := range results {
				if one.Err != nil && len(w.refused) == 0 {
					w.refused <- one.Err
				}
			}
		}))...)
	return w
}

// work handles the records of one poll, and returns each as "value/delivery count".
func (w worker) work(handle func(*kgo.Record)) (got []string) {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	for _, record := range w.PollFetches(ctx).Records() {
		got = append(got, fmt.Sprintf("%s/%d", record.Value, record.DeliveryCount()))
		handle(record)
	}
	w.flush()
	return got
}

func (w worker) flush() {
	Do(w.FlushAcks(Context()))
	if len(w.refused) > 0 {
		Do(<-w.refused)
	}
}

func (w worker) take(count int, handle func(*kgo.Record)) (got []string) {
	Until("the deliveries", func() bool {
		got = append(got, w.work(handle)...)
		return len(got) >= count
	})
	slices.Sort(got)
	return got
}

func accept(record *kgo.Record) {
	record.Ack(kgo.AckAccept)
}

func shareEachOnce() {
	const count = 2000
	topic, group := newQueue(3, count)
	var lock sync.Mutex
	var running sync.WaitGroup
	var failure any
	offsets := map[string]int{}
	for range 5 {
		running.Go(func() {
			defer func() {
				if why := recover(); why != nil {
					lock.Lock()
					failure = why
					lock.Unlock()
				}
			}()
			w := newWorker(topic, group, kgo.ShareMaxRecords(20), kgo.ShareMaxRecordsStrict())
			defer w.Close()
			Until("all records", func() bool {
				var values []string
				w.work(func(record *kgo.Record) {
					values = append(values, string(record.Value))
					accept(record)
				})
				lock.Lock()
				defer lock.Unlock()
				for _, value := range values {
					offsets[value]++
				}
				return len(offsets) == count
			})
		})
	}
	running.Wait()
	Check(failure == nil, "%v", failure)
	for value, times := range offsets {
		Check(times == 1, "record %s was handled %d times", value, times)
	}
}

func shareAnswers() {
	topic, group := newQueue(1, 3)
	w := newWorker(topic, group)
	defer w.Close()
	got := w.take(7, func(record *kgo.Record) {
		record.Ack(kgo.AckRenew)
		w.flush()
		record.Ack([]kgo.AckStatus{kgo.AckAccept, kgo.AckRelease, kgo.AckReject}[record.Offset])
	})
	Check(slices.Equal(got, []string{"0/1", "1/1", "1/2", "1/3", "1/4", "1/5", "2/1"}), "%v", got)
}

func shareAdmin() {
	topic, group := newQueue(1, 4)
	w := newWorker(topic, group)
	w.take(4, accept)
	described := Got(admin.DescribeShareGroups(Context(), group))[group]
	Check(described.GroupState == "Stable" && len(described.Members) == 1, "%+v", described)
	w.Close()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, 3, -1)
	Do(Got(admin.AlterShareGroupOffsets(Context(), group, offsets)).Error())
	w = newWorker(topic, group)
	defer w.Close()
	got := w.take(1, accept)
	Check(slices.Equal(got, []string{"3/1"}), "after the reset: %v", got)
}
