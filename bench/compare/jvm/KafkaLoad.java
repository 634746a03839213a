// SPDX-License-Identifier: Apache-2.0

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Produces to one partition with three replicas, acks=all and a flush for each write. The last
 * line of output is the partition's end offset.
 *
 * <p>Arguments: BOOTSTRAP_SERVERS SERVER_PIDS POINT...
 */
public final class KafkaLoad {
    private static final String TOPIC = "bench";
    private static final long PARK_NS = 1_000_000;

    private static void run(KafkaProducer<byte[], byte[]> producer, Load load) throws IOException {
        byte[] value = new byte[load.size];
        Thread sender = Thread.currentThread();
        while (!load.isOver()) {
            long stamp = load.next();
            if (stamp == 0) {
                long waitNs = load.isFull() ? PARK_NS : load.dueNs() - System.nanoTime();
                LockSupport.parkNanos(Math.min(waitNs, PARK_NS));
                continue;
            }
            load.start();
            producer.send(new ProducerRecord<>(TOPIC, 0, null, value), (metadata, error) -> {
                boolean wasFull = load.isFull();
                load.end(stamp, error == null);
                if (wasFull) {
                    LockSupport.unpark(sender);
                }
            });
        }
    }

    public static void main(String[] arguments) throws Exception {
        Map<String, Object> servers = Map.of("bootstrap.servers", arguments[0]);
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0], "acks", "all", "enable.idempotence", true,
            "linger.ms", 0, "batch.size", 900 << 10, "buffer.memory", 128L << 20);
        TopicPartition partition = new TopicPartition(TOPIC, 0);
        try (Admin admin = Admin.create(servers)) {
            while (admin.describeCluster().nodes().get().size() < 3) {
                Thread.sleep(100);
            }
            admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 3).configs(
                Map.of("min.insync.replicas", "2", "flush.messages", "1")))).all().get();
            try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(
                     settings, new ByteArraySerializer(), new ByteArraySerializer())) {
                producer.send(new ProducerRecord<>(TOPIC, 0, null, new byte[1])).get();
                for (int i = 2; i < arguments.length; i++) {
                    Load load = new Load(arguments[i], arguments[1]);
                    run(producer, load);
                    load.report();
                }
            }
            long end = admin.listOffsets(Map.of(partition, OffsetSpec.latest()))
                .partitionResult(partition).get().offset();
            System.out.println("{\"records\":" + (end - 1) + "}");
        }
    }
}
