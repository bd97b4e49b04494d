package example;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** Sends a record to the topic orders every second, and prints the records of that topic. */
@SpringBootApplication
@EnableScheduling
public class Orders {
    private final KafkaTemplate<String, String> kafka;

    Orders(KafkaTemplate<String, String> kafka) {
        this.kafka = kafka;
    }

    public static void main(String[] args) {
        SpringApplication.run(Orders.class, args);
    }

    @Scheduled(fixedDelay = 1000)
    void produce() {
        kafka.send("orders", "hello from Spring");
    }

    @KafkaListener(topics = "orders")
    void consume(String value) {
        System.out.println("received " + value);
    }
}
