import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A default producer of numbered lines, and a group member that reads them and commits its offsets.
 * Both print what the brokers confirm, as the events of e2e/src/power_loss/history.rs. SIGTERM ends
 * the program once all sends are complete.
 *
 * <p>Usage: Audited BOOTSTRAP_SERVERS TOPIC
 */
public final class Audited {
    private static final long SEND_INTERVAL_MS = 20;
    private static final long COMMIT_INTERVAL_MS = 100;

    private Audited() {}

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        var stopping = new CountDownLatch(1);
        var flushed = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stopping.countDown();
            try {
                flushed.await();
            } catch (InterruptedException error) {
                fail(error);
            }
        }));
        new Thread(() -> consume(args[0], args[1])).start();
        produce(args[0], args[1], stopping);
        flushed.countDown();
    }

    private static void produce(String servers, String topic, CountDownLatch stopping)
        throws InterruptedException {
        Map<String, Object> config = Map.of("bootstrap.servers", servers);
        try (var producer =
                new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            int partitions = producer.partitionsFor(topic).size();
            for (int next = 0; !stopping.await(SEND_INTERVAL_MS, TimeUnit.MILLISECONDS); next++) {
                int number = next;
                String line = number + " all some" + number % 7;
                producer.send(new ProducerRecord<>(topic, number % partitions, null, line),
                    (sent, error) -> {
                        if (error != null) {
                            fail(error);
                        }
                        print("acked", sent.partition(), sent.offset() + " " + number);
                    });
            }
        }
    }

    private static void consume(String servers, String topic) {
        Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", topic,
            "enable.auto.commit", false, "auto.offset.reset", "earliest");
        try (var consumer =
                new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                var records = consumer.poll(Duration.ofSeconds(1));
                for (var record : records) {
                    String number = record.value().split(" ")[0];
                    print("read", record.partition(), record.offset() + " " + number);
                }
                if (!records.isEmpty()) {
                    commit(consumer, records.nextOffsets());
                }
                Thread.sleep(COMMIT_INTERVAL_MS);
            }
        } catch (InterruptedException error) {
            fail(error);
        }
    }

    /** Fetches the stored offsets first, because the commit would hide their loss. */
    private static void commit(
        KafkaConsumer<String, String> consumer, Map<TopicPartition, OffsetAndMetadata> offsets) {
        try {
            consumer.committed(offsets.keySet()).forEach((partition, stored) ->
                print("stored", partition.partition(), stored == null ? -1 : stored.offset()));
            consumer.commitSync(offsets);
            offsets.forEach((partition, next) ->
                print("committed", partition.partition(), next.offset()));
        } catch (CommitFailedException | RebalanceInProgressException | RetriableException error) {
            System.err.println("not committed: " + error);
        }
    }

    private static void print(String event, int partition, Object rest) {
        System.out.println(event + " " + partition + " " + rest);
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
