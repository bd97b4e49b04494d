import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.springframework.cache.support.NoOpCacheManager;
import org.springframework.cloud.stream.schema.registry.avro.*;
import org.springframework.cloud.stream.schema.registry.client.ConfluentSchemaRegistryClient;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.TopicBuilder;
import org.springframework.kafka.core.*;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.kafka.support.KafkaHeaders;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.messaging.Message;
import org.springframework.messaging.MessageHeaders;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.messaging.support.MessageHeaderAccessor;
import org.springframework.util.backoff.FixedBackOff;
import org.springframework.web.client.HttpClientErrorException;

/**
 * A Spring application that forwards Avro records in transactions. One record is rolled back,
 * retried and sent to a dead-letter topic.
 *
 * <p>The environment variables BOOTSTRAP and REGISTRY_URL locate a new broker.
 */
@EnableKafka
public class Orders {
    private static final Map<String, Object> CONFIG = Map.of(
        "bootstrap.servers", System.getenv("BOOTSTRAP"),
        "key.serializer", ByteArraySerializer.class,
        "value.serializer", ByteArraySerializer.class,
        "key.deserializer", ByteArrayDeserializer.class,
        "value.deserializer", ByteArrayDeserializer.class,
        "transactional.id", "orders-",
        "isolation.level", "read_committed",
        "auto.offset.reset", "earliest");

    private final KafkaTemplate<Object, Object> template =
        new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(CONFIG));
    private final BlockingQueue<GenericRecord> shipped = new LinkedBlockingQueue<>();
    private final BlockingQueue<GenericRecord> deadLetters = new LinkedBlockingQueue<>();
    private final AvroSchemaRegistryClientMessageConverter avro;

    Orders() {
        var registry = new ConfluentSchemaRegistryClient();
        registry.setEndpoint(System.getenv("REGISTRY_URL"));
        // Without a cache, each record's schema comes from the registry.
        avro = new AvroSchemaRegistryClientMessageConverter(
            registry, new NoOpCacheManager(), new AvroSchemaServiceManagerImpl());
        avro.setSubjectNamingStrategy(new DefaultSubjectNamingStrategy());
        avro.afterPropertiesSet();
    }

    public static void main(String[] args) throws InterruptedException {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "warn");
        try (var context = new AnnotationConfigApplicationContext(Orders.class)) {
            context.getBean(Orders.class).check();
        }
    }

    @Bean
    KafkaAdmin admin() {
        return new KafkaAdmin(CONFIG);
    }

    @Bean
    KafkaAdmin.NewTopics topics() {
        return new KafkaAdmin.NewTopics(TopicBuilder.name("orders").build(),
            TopicBuilder.name("orders-dlt").build(), TopicBuilder.name("shipped").build());
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<Object, Object> kafkaListenerContainerFactory() {
        var factory = new ConcurrentKafkaListenerContainerFactory<Object, Object>();
        factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(CONFIG));
        factory.getContainerProperties().setKafkaAwareTransactionManager(
            new KafkaTransactionManager<>(template.getProducerFactory()));
        factory.setAfterRollbackProcessor(new DefaultAfterRollbackProcessor<>(
            new DeadLetterPublishingRecoverer(template), new FixedBackOff(0, 1), template, true));
        return factory;
    }

    @KafkaListener(id = "orders", topics = "orders")
    void onOrder(Message<byte[]> message) {
        send("shipped", message);
        if (decode(message).get("item").toString().equals("poison")) {
            throw new IllegalStateException("expected failure, to roll back the transaction");
        }
    }

    @KafkaListener(id = "shipped", topics = "shipped")
    void onShipped(Message<byte[]> message) {
        shipped.add(decode(message));
    }

    @KafkaListener(id = "dead-letters", topics = "orders-dlt")
    void onDeadLetter(Message<byte[]> message) {
        deadLetters.add(decode(message));
    }

    private void check() throws InterruptedException {
        Schema first = fields().endRecord();
        Schema second = fields().optionalString("note").endRecord();
        var book = new GenericRecordBuilder(first).set("item", "book").build();
        var poison = new GenericRecordBuilder(first).set("item", "poison").build();
        var pen = new GenericRecordBuilder(second).set("item", "pen").set("note", "red").build();
        for (var order : List.of(book, pen, poison, book)) {
            template.executeInTransaction(ignored -> send("orders", encode(order)));
        }
        expect(shipped, book, pen, book);
        expect(deadLetters, poison);

        Schema incompatible = fields().requiredInt("count").endRecord();
        try {
            encode(new GenericRecordBuilder(incompatible).set("item", "").set("count", 1).build());
            throw new AssertionError("an incompatible schema was registered");
        } catch (RuntimeException error) {
            if (!(error.getCause() instanceof HttpClientErrorException.Conflict)) throw error;
        }
    }

    private Object send(String topic, Message<?> message) {
        var builder = MessageBuilder.fromMessage(message).setHeader(KafkaHeaders.TOPIC, topic);
        return template.send(builder.build()).join();
    }

    /** The converter puts the subject and the version in the content type. */
    private Message<?> encode(GenericRecord order) {
        var headers = new MessageHeaderAccessor();
        headers.setLeaveMutable(true);
        headers.setHeader(MessageHeaders.CONTENT_TYPE, "application/*+avro");
        return avro.toMessage(order, headers.getMessageHeaders());
    }

    private GenericRecord decode(Message<byte[]> message) {
        return (GenericRecord) avro.fromMessage(message, GenericRecord.class);
    }

    private static SchemaBuilder.FieldAssembler<Schema> fields() {
        return SchemaBuilder.record("Order").fields().requiredString("item");
    }

    private static void expect(BlockingQueue<GenericRecord> queue, GenericRecord... orders)
            throws InterruptedException {
        for (GenericRecord order : orders) {
            GenericRecord next = queue.poll(2, TimeUnit.MINUTES);
            if (!order.equals(next)) throw new AssertionError("expected " + order + ": " + next);
        }
    }
}
