package example;

import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.TimeoutException;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.StreamingQueryException;
import org.apache.spark.sql.streaming.Trigger;

/** Appends the orders that were committed since the last run to JSON files, and exits. */
public final class OrderArchive {
    private OrderArchive() {}

    public static void main(String[] args)
            throws IOException, StreamingQueryException, TimeoutException {
        if (args.length != 2) {
            System.err.println("usage: java -jar order-archive.jar CLIENT_PROPERTIES DIRECTORY");
            System.exit(2);
        }
        Map<String, String> connection = kafkaOptions(Path.of(args[0]));
        String directory = args[1];

        SparkSession spark = SparkSession.builder()
            .appName("order-archive")
            .master(System.getProperty("spark.master", "local[*]"))
            .config("spark.log.level", "WARN")
            .config("spark.ui.enabled", false)
            .getOrCreate();
        try (spark) {
            spark.readStream()
                .format("kafka")
                .options(connection)
                .option("subscribe", "orders")
                // Applies to the first run only. Later runs resume from the checkpoint.
                .option("startingOffsets", "earliest")
                // By default, Spark also reads the records of aborted transactions.
                .option("kafka.isolation.level", "read_committed")
                .load()
                .selectExpr("partition", "offset", "timestamp", "CAST(value AS STRING) AS item")
                .writeStream()
                .format("json")
                .option("checkpointLocation", directory + "/checkpoint")
                .trigger(Trigger.AvailableNow())
                .start(directory + "/orders")
                .awaitTermination();
        }
    }

    /** Spark passes options with the prefix {@code kafka.} to its Kafka clients. */
    private static Map<String, String> kafkaOptions(Path clientProperties) throws IOException {
        Properties properties = new Properties();
        try (Reader reader = Files.newBufferedReader(clientProperties)) {
            properties.load(reader);
        }
        Map<String, String> options = new HashMap<>();
        properties.forEach((name, value) -> options.put("kafka." + name, value.toString()));
        return options;
    }
}
