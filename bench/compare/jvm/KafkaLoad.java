// SPDX-License-Identifier: Apache-2.0

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Produces to one partition with three replicas, acks=all and a flush for each write.
 *
 * <p>Arguments: BOOTSTRAP_SERVERS SERVER_PIDS. Each line of input is a point, "retain:BYTES" or
 * "count".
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

    /** The first record only opened the connection. */
    private static void count(Admin admin) throws Exception {
        TopicPartition partition = new TopicPartition(TOPIC, 0);
        long end = admin.listOffsets(Map.of(partition, OffsetSpec.latest()))
            .partitionResult(partition).get().offset();
        System.out.println("{\"records\":" + (end - 1) + "}");
    }

    private static AlterConfigOp set(String name, long value) {
        return new AlterConfigOp(new ConfigEntry(name, Long.toString(value)), AlterConfigOp.OpType.SET);
    }

    private static void retain(Admin admin, long bytes) throws Exception {
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, TOPIC),
            List.of(set("retention.bytes", bytes), set("segment.bytes", bytes / 4)))).all().get();
        System.out.println("{}");
    }

    public static void main(String[] arguments) throws Exception {
        Map<String, Object> servers = Map.of("bootstrap.servers", arguments[0]);
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0], "acks", "all", "enable.idempotence", true,
            "linger.ms", 0, "batch.size", 900 << 10, "buffer.memory", 128L << 20);
        try (Admin admin = Admin.create(servers)) {
            while (admin.describeCluster().nodes().get().size() < 3) {
                Thread.sleep(100);
            }
            admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 3).configs(
                Map.of("min.insync.replicas", "2", "flush.messages", "1")))).all().get();
            try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(
                     settings, new ByteArraySerializer(), new ByteArraySerializer())) {
                producer.send(new ProducerRecord<>(TOPIC, 0, null, new byte[1])).get();
                for (String request : Load.requests()) {
                    if ("count".equals(request)) {
                        count(admin);
                    } else if (request.startsWith("retain:")) {
                        retain(admin, Long.parseLong(request.split(":")[1]));
                    } else {
                        Load load = new Load(request, arguments[1]);
                        run(producer, load);
                        load.report();
                    }
                }
            }
        }
    }
}
