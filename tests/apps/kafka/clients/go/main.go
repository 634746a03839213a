// SPDX-License-Identifier: Apache-2.0

// Usage: clients BROKERS TOPIC kafka-go|SARAMA_VERSION
//
// It produces compressed numbers until its input ends, while a group consumes them. It prints how
// many were acknowledged, once the group has had them all.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
)

const batch = 20

var (
	brokers, topic = strings.Split(os.Args[1], ","), os.Args[2]
	ctx            = context.Background()
	consumed       atomic.Int64
)

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T { check(err); return value }

// consume allows repetitions, but neither gaps nor foreign records.
func consume(value []byte) {
	number := must(strconv.ParseInt(string(value), 10, 64))
	if !consumed.CompareAndSwap(number, number+1) && number > consumed.Load() {
		log.Panicf("got %d, expected %d", number, consumed.Load())
	}
}

type handler struct{}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		consume(message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}

func administer(config *sarama.Config) {
	admin := must(sarama.NewClusterAdmin(brokers, config))
	defer admin.Close()
	must(admin.ListTopics())
	must(admin.ListConsumerGroups())
	must(admin.ListPartitionReassignments(topic, []int32{0}))
	if dirs := must(admin.DescribeLogDirs([]int32{1})); len(dirs[1][0].Topics) == 0 {
		log.Panicf("no topics in %v", dirs)
	}
	if config.Version.IsAtLeast(sarama.V2_6_0_0) {
		must(admin.DescribeClientQuotas(nil, false))
	}
}

func withSarama(version string) func(first int64) {
	config := sarama.NewConfig()
	config.Version = must(sarama.ParseKafkaVersion(version))
	config.Producer.Compression, config.Producer.RequiredAcks = sarama.CompressionZSTD, sarama.WaitForAll
	config.Producer.Return.Successes, config.Producer.Retry.Max, config.Net.MaxOpenRequests = true, 0, 1
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	administer(config)
	group, producer := must(sarama.NewConsumerGroup(brokers, topic, config)), must(sarama.NewSyncProducer(brokers, config))
	go func() {
		for ; ; time.Sleep(100 * time.Millisecond) {
			_ = group.Consume(ctx, []string{topic}, handler{}) // it returns whenever its session ends
		}
	}()
	// The retries of release 1.45 can reorder records, so the program sends them again itself.
	return func(first int64) {
		for number := first; number < first+batch; number++ {
			message := &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(fmt.Sprint(number))}
			if _, _, err := producer.SendMessage(message); err != nil {
				number--
				time.Sleep(100 * time.Millisecond)
			}
		}
	}
}

func withKafkaGo() func(first int64) {
	writer := kafka.Writer{Addr: kafka.TCP(brokers...), Topic: topic, RequiredAcks: kafka.RequireAll,
		Compression: kafka.Snappy, BatchSize: batch, MaxAttempts: 1000}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, Topic: topic, GroupID: topic, CommitInterval: time.Second})
	go func() {
		for {
			if message, err := reader.ReadMessage(ctx); err == nil {
				consume(message.Value)
			}
		}
	}()
	return func(first int64) {
		messages := make([]kafka.Message, batch)
		for i := range messages {
			messages[i].Value = fmt.Append(nil, first+int64(i))
		}
		for writer.WriteMessages(ctx, messages...) != nil {
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func main() {
	var produce func(first int64)
	var hasEnded atomic.Bool
	if os.Args[3] == "kafka-go" {
		produce = withKafkaGo()
	} else {
		produce = withSarama(os.Args[3])
	}
	go func() { must(io.ReadAll(os.Stdin)); hasEnded.Store(true) }()
	var count int64
	for ; !hasEnded.Load() || consumed.Load() < count; time.Sleep(100 * time.Millisecond) {
		if !hasEnded.Load() {
			produce(count)
			count += batch
		}
	}
	fmt.Println(count)
}
