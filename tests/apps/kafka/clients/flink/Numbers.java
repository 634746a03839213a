// SPDX-License-Identifier: Apache-2.0
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Usage: Numbers BROKERS FILE. Writes 0, 1, 2 and so on exactly once, to a topic for each naming strategy. Whenever
 * FILE exists, the job deletes it, fails, and restarts from its checkpoint.
 */
public final class Numbers {
    private Numbers() { }

    public static void main(String[] arguments) throws Exception {
        String file = arguments[1];
        var flink = StreamExecutionEnvironment.createLocalEnvironment(1, Configuration.fromMap(Map.of(
            "execution.checkpointing.interval", "500 ms", "restart-strategy.type", "fixed-delay",
            "restart-strategy.fixed-delay.attempts", "100", "rest.bind-address", "127.0.0.1",
            "jobmanager.bind-host", "127.0.0.1", "taskmanager.bind-host", "127.0.0.1")));
        var source = new DataGeneratorSource<>(number -> {
            if (number % 50 == 49 && Files.deleteIfExists(Path.of(file))) {
                throw new IllegalStateException("on purpose");
            }
            return number.toString();
        }, Long.MAX_VALUE, RateLimiterStrategy.perSecond(100), Types.STRING);
        var numbers = flink.fromSource(source, WatermarkStrategy.noWatermarks(), "numbers");
        for (TransactionNamingStrategy naming : TransactionNamingStrategy.values()) {
            numbers.sinkTo(KafkaSink.<String>builder().setBootstrapServers(arguments[0])
                .setRecordSerializer(KafkaRecordSerializationSchema.builder().setTopic(naming.name())
                    .setValueSerializationSchema(new SimpleStringSchema()).build())
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionNamingStrategy(naming)
                .setTransactionalIdPrefix(naming.name()).setProperty("compression.type", "gzip")
                .setProperty("transaction.timeout.ms", "900000").build());
        }
        flink.execute();
    }
}
