import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Starts the given image with Testcontainers, commits a record, and prints what a group reads. */
public class RoundTrip {
    public static void main(String[] arguments) {
        var image = DockerImageName.parse(arguments[0]).asCompatibleSubstituteFor("apache/kafka");
        try (var kafka = new KafkaContainer(image).withImagePullPolicy(name -> false)) {
            kafka.start();
            Map<String, Object> config = Map.of(
                "bootstrap.servers", kafka.getBootstrapServers(),
                "transactional.id", "writer",
                "group.id", "readers",
                "isolation.level", "read_committed",
                "auto.offset.reset", "earliest");
            var serializer = new StringSerializer();
            try (var producer = new KafkaProducer<>(config, serializer, serializer)) {
                producer.initTransactions();
                producer.beginTransaction();
                producer.send(new ProducerRecord<>("greetings", "hello"));
                producer.flush();
                producer.commitTransaction();
            }
            var deserializer = new StringDeserializer();
            try (var consumer = new KafkaConsumer<>(config, deserializer, deserializer)) {
                consumer.subscribe(List.of("greetings"));
                var records = consumer.poll(Duration.ofMinutes(1));
                records.forEach(record -> System.out.println(record.value()));
            }
        }
    }
}
