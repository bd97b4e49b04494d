import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs the commands on stdin with default clients, on partition 0. The line "." ends each response,
 * and an error ends the program. The value "null" stands for a tombstone.
 *
 * <ul>
 *   <li>{@code send|commit|abort TOPIC KEY=VALUE...} prints the offset of each record.
 *   <li>{@code read TOPIC LAST_OFFSET} prints "OFFSET KEY=VALUE" for each record of a new consumer.
 * </ul>
 *
 * <p>Usage: Scripted BOOTSTRAP_SERVERS
 */
public final class Scripted {
    private static final Duration TIMEOUT = Duration.ofSeconds(120);

    private Scripted() {}

    public static void main(String[] args) {
        try {
            serve(args[0]);
        } catch (Exception error) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    private static void serve(String servers) throws Exception {
        var plain = producer(Map.of("bootstrap.servers", servers));
        var transactional =
            producer(Map.of("bootstrap.servers", servers, "transactional.id", "scripted"));
        transactional.initTransactions();
        var commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            List<String> words = List.of(line.split(" "));
            String command = words.get(0);
            String topic = words.get(1);
            List<String> rest = words.subList(2, words.size());
            switch (command) {
                case "read" -> read(servers, topic, Long.parseLong(rest.get(0)));
                case "send" -> send(plain, topic, rest);
                case "commit", "abort" -> {
                    transactional.beginTransaction();
                    send(transactional, topic, rest);
                    if (command.equals("commit")) {
                        transactional.commitTransaction();
                    } else {
                        transactional.abortTransaction();
                    }
                }
                default -> throw new IllegalArgumentException(line);
            }
            System.out.println(".");
        }
    }

    private static KafkaProducer<String, String> producer(Map<String, Object> config) {
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    private static void send(
        KafkaProducer<String, String> producer, String topic, List<String> records)
        throws Exception {
        List<Future<RecordMetadata>> sent = new ArrayList<>();
        for (String record : records) {
            String[] parts = record.split("=", 2);
            String value = parts[1].equals("null") ? null : parts[1];
            sent.add(producer.send(new ProducerRecord<>(topic, 0, parts[0], value)));
        }
        for (var result : sent) {
            System.out.println(result.get().offset());
        }
    }

    private static void read(String servers, String topic, long last) throws TimeoutException {
        Map<String, Object> config = Map.of("bootstrap.servers", servers);
        var consumer =
            new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        var partitions = List.of(new TopicPartition(topic, 0));
        consumer.assign(partitions);
        consumer.seekToBeginning(partitions);
        var deadline = Instant.now().plus(TIMEOUT);
        var lines = new StringBuilder();
        for (long offset = -1; offset < last; ) {
            if (Instant.now().isAfter(deadline)) {
                throw new TimeoutException("no record after offset " + offset);
            }
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                offset = record.offset();
                lines.append(offset + " " + record.key() + "=" + record.value() + "\n");
            }
        }
        System.out.print(lines);
        // Does not wait for the pending fetch.
        consumer.close(CloseOptions.timeout(Duration.ZERO));
    }
}
