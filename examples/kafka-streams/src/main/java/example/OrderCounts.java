package example;

import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

/** Counts the orders of each item, exactly once. */
public final class OrderCounts {
    private OrderCounts() {}

    public static void main(String[] args) throws IOException {
        if (args.length != 1) {
            System.err.println("usage: java -jar order-counts.jar CLIENT_PROPERTIES");
            System.exit(2);
        }
        KafkaStreams streams = new KafkaStreams(topology(), config(Path.of(args[0])));
        // Exit after a fatal error, so that Kubernetes restarts the container.
        streams.setStateListener((state, previous) -> {
            if (state == KafkaStreams.State.ERROR) {
                Runtime.getRuntime().halt(1);
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }

    private static Topology topology() {
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("orders", Consumed.with(Serdes.String(), Serdes.String()))
            .groupBy((key, item) -> item, Grouped.with("items", Serdes.String(), Serdes.String()))
            .count(Materialized.as("counts"))
            .toStream()
            .mapValues(count -> count.toString())
            .to("order-counts", Produced.with(Serdes.String(), Serdes.String()));
        return builder.build();
    }

    private static Properties config(Path clientProperties) throws IOException {
        Properties config = new Properties();
        // Names the group, and prefixes the transactional IDs and the internal topics.
        config.put(StreamsConfig.APPLICATION_ID_CONFIG, "order-counts");
        config.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        // The tasks of a crashed instance move after 10 s instead of 45 s.
        config.put(StreamsConfig.consumerPrefix("session.timeout.ms"), "10000");
        // Adds the address, the CA and the credentials.
        try (Reader reader = Files.newBufferedReader(clientProperties)) {
            config.load(reader);
        }
        return config;
    }
}
