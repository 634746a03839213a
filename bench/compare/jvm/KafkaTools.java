// SPDX-License-Identifier: Apache-2.0
package org.apache.kafka.tools;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerInterceptor;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerInterceptor;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/**
 * Runs ProducerPerformance and EndToEndLatency in one JVM, so that its JIT stays warm. Prints a JSON object for each
 * record size. Usage: KafkaTools BROKERS FLUSH_MESSAGES WARM_SECONDS SECONDS FOLDER
 */
public final class KafkaTools {
    private static final int PARTITIONS = 3;
    private static final int STEADY_RATE = 10_000;
    private static String brokers;
    private static long produced;

    /** EndToEndLatency rounds its percentiles to milliseconds, so this times its records again. */
    public static final class Clock
            implements ProducerInterceptor<byte[], byte[]>, ConsumerInterceptor<byte[], byte[]> {
        static final List<Long> TIMES = new ArrayList<>();
        static FutureTask<Double> load;
        static long sent;

        @Override
        public ProducerRecord<byte[], byte[]> onSend(ProducerRecord<byte[], byte[]> record) {
            sent = System.nanoTime();
            return record;
        }

        @Override
        public ConsumerRecords<byte[], byte[]> onConsume(ConsumerRecords<byte[], byte[]> records) {
            if (!load.isDone() && !records.isEmpty()) {
                TIMES.add(System.nanoTime() - sent);
            }
            return records;
        }

        @Override
        public void onCommit(Map<TopicPartition, OffsetAndMetadata> offsets) { }

        @Override
        public void configure(Map<String, ?> settings) { }

        @Override
        public void close() { }
    }

    /** Returns records a second. */
    private static double produce(int size, double records, int rate) throws Exception {
        long began = System.nanoTime();
        new ProducerPerformance().start(("--bootstrap-server " + brokers + " --topic load --record-size " + size
            + " --num-records " + (long) records + " --throughput " + rate
            + " --command-property acks=all").split(" "));
        produced += (long) records;
        return records * 1e9 / (System.nanoTime() - began);
    }

    private static String measure(int size, double seconds, Path settings) throws Exception {
        Clock.TIMES.clear();
        Clock.load = new FutureTask<>(() -> produce(size, STEADY_RATE * seconds, STEADY_RATE));
        new Thread(Clock.load).start();
        while (!Clock.load.isDone()) {
            int first = Clock.TIMES.size();
            EndToEndLatency.execute(("--bootstrap-server " + brokers + " --topic probe --record-size " + size
                + " --num-records 300 --producer-acks all --command-config " + settings).split(" "));
            if (Clock.TIMES.size() > first) {
                Clock.TIMES.remove(first); // it has waited for the producer's connections
            }
        }
        double steady = Clock.load.get();
        long[] times = Clock.TIMES.stream().mapToLong(Long::longValue).sorted().toArray();
        double rate = produce(size, seconds * produce(size, 2e7 / size, -1), -1);
        return times.length == 0 ? "" : "{\"size\": " + size + ", \"rate\": " + rate + ", \"steady\": " + steady
            + ", \"probes\": " + times.length + ", \"p50\": " + times[times.length / 2] / 1e3
            + ", \"p99\": " + times[times.length * 99 / 100] / 1e3 + "}";
    }

    public static void main(String[] words) throws Exception {
        brokers = words[0];
        Path settings = Files.writeString(Path.of(words[4], "clock"), "interceptor.classes=" + Clock.class.getName());
        var topic = Map.of("flush.messages", words[1], "min.insync.replicas", "2");
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", brokers))) {
            while (admin.describeCluster().nodes().get().size() < 3) {
                Thread.sleep(100);
            }
            admin.createTopics(List.of(new NewTopic("load", PARTITIONS, (short) 3).configs(topic),
                                       new NewTopic("probe", 1, (short) 3).configs(topic))).all().get();
            measure(100, Double.parseDouble(words[2]), settings);
            for (int size : new int[] {100, 1024}) {
                System.out.println(measure(size, Double.parseDouble(words[3]), settings));
            }
            for (int i = 0; i < PARTITIONS; i++) {
                var partition = new TopicPartition("load", i);
                produced -= admin.listOffsets(Map.of(partition, OffsetSpec.latest()))
                    .all().get().get(partition).offset();
            }
        }
        if (produced != 0) {
            throw new IllegalStateException("the topic lacks " + produced + " records");
        }
    }
}
