package example;

import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Replaces the Kafka clients when the Secret changes. Needs {@code @EnableScheduling}. */
@Component
class SecretReloader {
    @Autowired ProducerFactory<?, ?> producers;
    @Autowired ConsumerFactory<?, ?> consumers;
    @Autowired KafkaListenerEndpointRegistry listeners;

    private final Path file = Path.of(System.getenv("KAFKA_SECRET_DIR"), "client.properties");
    private String applied;

    SecretReloader() throws IOException {
        applied = Files.readString(file);
    }

    @Scheduled(fixedDelay = 5000)
    void reload() throws IOException {
        String current = Files.readString(file);
        if (current.equals(applied)) {
            return;
        }
        Properties properties = new Properties();
        properties.load(new StringReader(current));
        Map<String, Object> configs = new HashMap<>();
        properties.forEach((name, value) -> configs.put((String) name, value));
        producers.updateConfigs(configs);
        producers.reset();
        consumers.updateConfigs(configs);
        listeners.stop();
        listeners.start();
        applied = current;
    }
}
