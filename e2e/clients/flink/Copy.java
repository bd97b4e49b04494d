import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Copies a topic to another exactly once, with a Flink of its own. It goes on from the last
 * checkpoint in its folder, and runs until it is killed.
 *
 * <p>Usage: Copy BOOTSTRAP_SERVERS CHECKPOINTS_FOLDER FROM TO NAMING_OF_TRANSACTIONS
 */
public final class Copy {
    private Copy() {}

    public static void main(String[] args) throws Exception {
        Path checkpoints = Path.of(args[1]);
        Map<String, String> settings = new HashMap<>(Map.of(
            "parallelism.default", "1",
            "execution.checkpointing.interval", "500 ms",
            "execution.checkpointing.dir", checkpoints.toUri().toString(),
            "execution.checkpointing.externalized-checkpoint-retention",
            "RETAIN_ON_CANCELLATION"));
        newest(checkpoints).ifPresent(checkpoint ->
            settings.put("execution.state-recovery.path", checkpoint.toUri().toString()));
        StreamExecutionEnvironment environment =
            StreamExecutionEnvironment.getExecutionEnvironment(Configuration.fromMap(settings));
        environment
            .fromSource(source(args[0], args[2]), WatermarkStrategy.noWatermarks(), "from")
            .uid("from")
            .sinkTo(sink(args[0], args[3], "flink", TransactionNamingStrategy.valueOf(args[4])))
            .uid("to");
        environment.execute("copy");
    }

    static KafkaSource<String> source(String bootstrap, String topic) {
        return KafkaSource.<String>builder()
            .setBootstrapServers(bootstrap)
            .setTopics(topic)
            .setGroupId("flink")
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
    }

    static KafkaSink<String> sink(
            String bootstrap, String topic, String prefix, TransactionNamingStrategy naming) {
        return KafkaSink.<String>builder()
            .setBootstrapServers(bootstrap)
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix(prefix)
            .setTransactionNamingStrategy(naming)
            // One hour by default, which is more than brokers allow.
            .setProperty("transaction.timeout.ms", "120000")
            .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder()
                .setTopic(topic)
                .setValueSerializationSchema(new SimpleStringSchema())
                .build())
            .build();
    }

    /** The last checkpoint that is complete. */
    static Optional<Path> newest(Path checkpoints) throws IOException {
        if (!Files.exists(checkpoints)) return Optional.empty();
        try (Stream<Path> files = Files.walk(checkpoints)) {
            return files.filter(file -> file.endsWith("_metadata"))
                .max(Comparator.comparing(file -> file.toFile().lastModified()))
                .map(Path::getParent);
        }
    }
}
