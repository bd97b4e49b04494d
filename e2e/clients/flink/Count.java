import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Copies a topic exactly once, and appends to each value the number of records so far, which is
 * keyed state. Starts from the latest savepoint in DIRECTORY, and stops with a savepoint when the
 * file DIRECTORY/stop appears. SINK is the sink's uid and transactional id prefix.
 *
 * <p>Usage: Count BOOTSTRAP_SERVERS DIRECTORY FROM TO SINK
 */
public final class Count {
    private Count() {}

    public static void main(String[] args) throws Exception {
        Path directory = Path.of(args[1]);
        StreamExecutionEnvironment environment =
            StreamExecutionEnvironment.getExecutionEnvironment(settings(directory));
        environment
            .fromSource(Copy.source(args[0], args[2]), WatermarkStrategy.noWatermarks(), "from")
            .uid("from")
            .map(value -> Tuple2.of(value, 1L),
                Types.<Tuple2<String, Long>>TUPLE(Types.STRING, Types.LONG))
            .keyBy(counted -> "all", Types.STRING)
            .reduce((total, next) -> Tuple2.of(next.f0, total.f1 + next.f1))
            .uid("count")
            .map(counted -> counted.f0 + " " + counted.f1, Types.STRING)
            .sinkTo(Copy.sink(args[0], args[3], args[4], TransactionNamingStrategy.INCREMENTING))
            .uid(args[4]);
        JobClient job = environment.executeAsync("count");
        Future<?> result = job.getJobExecutionResult();
        while (!result.isDone()) {
            if (Files.deleteIfExists(directory.resolve("stop"))) {
                // The embedded cluster shuts down with the job, and may not respond to this call.
                job.stopWithSavepoint(
                    false, directory.toUri().toString(), SavepointFormatType.CANONICAL);
            }
            Thread.sleep(100);
        }
        result.get();
        System.exit(0);
    }

    private static Configuration settings(Path directory) throws Exception {
        Map<String, String> settings = new HashMap<>(Map.of(
            "parallelism.default", "1",
            "restart-strategy.type", "none",
            "execution.checkpointing.interval", "500 ms",
            // Drops the state of a sink whose uid has changed.
            "execution.state-recovery.ignore-unclaimed-state", "true"));
        Copy.newest(directory).ifPresent(savepoint ->
            settings.put("execution.state-recovery.path", savepoint.toUri().toString()));
        return Configuration.fromMap(settings);
    }
}
