import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupType;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * What users leave in the directory of a broker, and what they see of it.
 *
 * <p>Usage: Takeover COMMAND BOOTSTRAP_SERVERS, with one of the commands
 *
 * <ul>
 *   <li>fill: makes topics, records, transactions and offsets of all kinds;
 *   <li>open TIMEOUT_MS: leaves a transaction with this timeout open, and a lasting one;
 *   <li>settled: aborts the lasting one, waits for the other, and prints what is left of them;
 *   <li>add: writes more in all places, for brokers with and without transactions;
 *   <li>dump: prints topics, configs, records and offsets, the same for the same state.
 * </ul>
 */
public final class Takeover {
    private static final Duration POLL = Duration.ofMillis(500);
    private static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
    private static final IsolationLevel UNCOMMITTED = IsolationLevel.READ_UNCOMMITTED;
    /** Of the first record that has a time of its own. */
    private static final long TIME = 1_700_000_000_000L;
    /** So large that a segment is soon full. */
    private static final String VALUE = "0123456789".repeat(1_000);
    /** The timeout of a transaction that outlasts the test. */
    private static final int LASTING_MS = 86_400_000;
    /** The resource whose configs are the defaults of all brokers. */
    private static final String ALL_BROKERS = "";

    private final String bootstrap;
    private final Admin admin;

    private Takeover(String bootstrap) {
        this.bootstrap = bootstrap;
        this.admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
    }

    public static void main(String[] args) throws Exception {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "error");
        Takeover takeover = new Takeover(args[1]);
        switch (args[0]) {
            case "fill" -> takeover.fill();
            case "open" -> takeover.open(args[2]);
            case "settled" -> takeover.settled();
            case "add" -> takeover.add();
            case "dump" -> takeover.dump();
            default -> throw new IllegalArgumentException(args[0]);
        }
        System.out.flush();
        // A transaction that was left open is not aborted on the way out.
        Runtime.getRuntime().halt(0);
    }

    private void fill() throws Exception {
        create("plain", 2, Map.of("segment.bytes", "1048576", "retention.ms", "-1"));
        create("compacted", 2, Map.of("cleanup.policy", "compact", "segment.ms", "200",
            "min.cleanable.dirty.ratio", "0.01"));
        create("deleted", 1, Map.of("segment.bytes", "1048576", "retention.bytes", "2097152"));
        create("cut", 1, Map.of());
        create("trimmed", 1, Map.of("segment.bytes", "1048576"));
        create("exact", 2, Map.of("message.timestamp.type", "LogAppendTime"));
        create("open", 1, Map.of());
        // Whoever calls this puts records of old formats into it.
        create("old", 1, Map.of("retention.ms", "-1"));
        create("shared", 1, Map.of());
        create("gone", 1, Map.of());
        admin.deleteTopics(List.of("gone")).all().get();
        codecs("plain", 0);
        keys(0);
        try (KafkaProducer<String, String> producer = producer(Map.of("linger.ms", 0))) {
            for (int number = 0; number < 500; number++) {
                producer.send(new ProducerRecord<>("deleted", "d" + number, VALUE));
                producer.send(new ProducerRecord<>("cut", "c" + number, "cut " + number)).get();
            }
        }
        admin.deleteRecords(Map.of(new TopicPartition("cut", 0), RecordsToDelete.beforeOffset(123)))
            .all().get();
        trim();
        groups();
        set(ConfigResource.Type.GROUP, "member-share", "share.auto.offset.reset", "earliest");
        set(ConfigResource.Type.BROKER, ALL_BROKERS, "message.max.bytes", "2000000");
        share();
        commit("simple", 7);
        commit("left-open", 5);
        transactions();
        until("old segments are deleted", () -> earliest("deleted") > 0);
        until("outdated values are removed", () -> count("compacted") < 1_000);
    }

    /** Some records of every codec, with headers, nulls and times of their own. */
    private void codecs(String topic, int from) throws Exception {
        for (String codec : CODECS) {
            try (KafkaProducer<String, String> producer =
                producer(Map.of("compression.type", codec, "linger.ms", 20))) {
                for (int number = from; number < from + 50; number++) {
                    String key = number % 7 == 0 ? null : codec + number;
                    String value = number % 11 == 0 ? null : codec + " " + number;
                    long time = TIME + 1_000L * number;
                    ProducerRecord<String, String> record =
                        new ProducerRecord<>(topic, number % 2, time, key, value);
                    record.headers().add("codec", codec.getBytes(StandardCharsets.UTF_8));
                    producer.send(record);
                }
            }
        }
    }

    /** New values for the same keys, and some keys deleted, over several segments. */
    private void keys(int from) throws Exception {
        try (KafkaProducer<String, String> producer = producer(Map.of("linger.ms", 5))) {
            for (int round = from; round < from + 5; round++) {
                for (int key = 0; key < 200; key++) {
                    String value = key % 20 == round % 20 ? null : "round " + round;
                    producer.send(new ProducerRecord<>("compacted", "key" + key, value));
                }
                producer.flush();
                Thread.sleep(300);
            }
        }
    }

    /** Fills segments, and moves the log start into a closed one that is not the first. */
    private void trim() throws Exception {
        try (KafkaProducer<String, String> producer = producer(Map.of())) {
            for (int number = 0; number < 260; number++) {
                producer.send(new ProducerRecord<>("trimmed", "t" + number, VALUE));
            }
        }
        long start = latest("trimmed", UNCOMMITTED) - 120;
        admin.deleteRecords(
            Map.of(new TopicPartition("trimmed", 0), RecordsToDelete.beforeOffset(start)))
            .all().get();
    }

    /** Offsets of members, with both protocols, and of a consumer without a group's protocol. */
    private void groups() {
        consume("member-classic", "classic", 100);
        consume("member-consumer", "consumer", 100);
        consume("member-lasting", "consumer", 100);
    }

    /** Joins a group, reads some records and commits. */
    private void consume(String group, String protocol, int records) {
        try (KafkaConsumer<byte[], byte[]> consumer =
            consumer(Map.of("group.id", group, "group.protocol", protocol))) {
            consumer.subscribe(List.of("plain"));
            for (int read = 0; read < records; ) {
                read += consumer.poll(POLL).count();
            }
            consumer.commitSync();
        }
    }

    /** Joins a share group, takes some of the new records and leaves the others. */
    private void share() throws Exception {
        try (KafkaProducer<String, String> producer = producer(Map.of("linger.ms", 0))) {
            for (int number = 0; number < 10; number++) {
                producer.send(new ProducerRecord<>("shared", "s" + number, "one of many")).get();
            }
        }
        Map<String, Object> configs = Map.of("bootstrap.servers", bootstrap,
            "group.id", "member-share", "share.acquire.mode", "record_limit",
            "max.poll.records", 3);
        try (KafkaShareConsumer<byte[], byte[]> consumer = new KafkaShareConsumer<>(
            configs, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of("shared"));
            for (int read = 0; read < 3; ) {
                read += consumer.poll(POLL).count();
            }
            consumer.commitSync();
        }
    }

    private void commit(String group, long offset) throws Exception {
        Map<TopicPartition, OffsetAndMetadata> offsets = Map.of(
            new TopicPartition("plain", 0), new OffsetAndMetadata(offset, "note of " + group),
            new TopicPartition("exact", 1), new OffsetAndMetadata(offset));
        admin.alterConsumerGroupOffsets(group, offsets).all().get();
    }

    /** Some are committed and some aborted, each with records, and offsets of a group. */
    private void transactions() throws Exception {
        commit("exactly-once", 1);
        ConsumerGroupMetadata group = member("exactly-once");
        try (KafkaProducer<String, String> producer = transactional("app", 60_000)) {
            for (int number = 0; number < 12; number++) {
                producer.beginTransaction();
                for (int record = 0; record < 5; record++) {
                    String value = "transaction " + number + ", record " + record;
                    producer.send(new ProducerRecord<>("exact", record % 2, "k" + record, value));
                }
                offsets(producer, group, 10 + number);
                if (number % 3 == 2) {
                    producer.flush();
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
            }
        }
    }

    private void offsets(
        KafkaProducer<String, String> producer, ConsumerGroupMetadata group, long offset) {
        producer.sendOffsetsToTransaction(
            Map.of(new TopicPartition("plain", 0), new OffsetAndMetadata(offset, "exact")), group);
    }

    private ConsumerGroupMetadata member(String group) {
        try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("group.id", group))) {
            return consumer.groupMetadata();
        }
    }

    private void open(String timeout) throws Exception {
        begin(transactional("lasting", LASTING_MS));
        begin(transactional("expiring", Integer.parseInt(timeout)));
        try (KafkaProducer<String, String> producer = producer(Map.of())) {
            producer.send(new ProducerRecord<>("open", "b", "behind it")).get();
        }
    }

    private void begin(KafkaProducer<String, String> producer) throws Exception {
        producer.beginTransaction();
        producer.send(new ProducerRecord<>("open", "a", "of the open transaction")).get();
        offsets(producer, member("left-open"), 99);
    }

    private boolean isOpen() throws Exception {
        return latest("open", IsolationLevel.READ_COMMITTED) < latest("open", UNCOMMITTED);
    }

    private void settled() throws Exception {
        if (!isOpen()) {
            throw new IllegalStateException("the lasting transaction is not open");
        }
        // A new producer aborts the transaction of its id.
        transactional("lasting", LASTING_MS).close();
        until("the open transactions end", () -> !isOpen());
        read("open", "read_committed").forEach(System.out::println);
        // Stable offsets are those that no open transaction may change.
        try (KafkaConsumer<byte[], byte[]> consumer =
            consumer(Map.of("group.id", "left-open", "isolation.level", "read_committed"))) {
            TopicPartition partition = new TopicPartition("plain", 0);
            OffsetAndMetadata offset = consumer.committed(Set.of(partition)).get(partition);
            System.out.println("left-open " + offset.offset());
        }
    }

    private void add() throws Exception {
        codecs("plain", 1_000);
        keys(100);
        trim();
        // From where they were. A group without members may change its protocol.
        consume("member-classic", "classic", 200);
        consume("member-consumer", "classic", 200);
        consume("member-lasting", "consumer", 200);
        share();
        commit("simple", 8);
        commit("exactly-once", 50);
        commit("later", 3);
        try (KafkaProducer<String, String> producer = producer(Map.of())) {
            for (String topic : List.of("cut", "exact", "open", "deleted", "old")) {
                producer.send(new ProducerRecord<>(topic, "later", "written later")).get();
            }
        }
        int topics = admin.listTopics().names().get().size();
        create("new-" + topics, 3, Map.of("retention.ms", "123456789"));
        set(ConfigResource.Type.TOPIC, "plain", "max.message.bytes", "777777");
        set(ConfigResource.Type.GROUP, "member-lasting", "consumer.session.timeout.ms", "50000");
        // Another value each time.
        set(ConfigResource.Type.BROKER, ALL_BROKERS, "message.max.bytes", "200000" + topics % 10);
    }

    private void set(ConfigResource.Type type, String resource, String name, String value)
        throws Exception {
        AlterConfigOp set = new AlterConfigOp(
            new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, resource), List.of(set)))
            .all().get();
    }

    private void dump() throws Exception {
        Map<String, TopicDescription> topics = new TreeMap<>(
            admin.describeTopics(admin.listTopics().names().get()).allTopicNames().get());
        System.out.println("cluster " + admin.describeCluster().clusterId().get());
        for (TopicDescription topic : topics.values()) {
            System.out.println("topic " + topic.name() + " " + topic.topicId() + " "
                + topic.partitions().size() + " "
                + configs(ConfigResource.Type.TOPIC, topic.name()));
        }
        System.out.println("brokers " + configs(ConfigResource.Type.BROKER, ALL_BROKERS));
        for (String topic : topics.keySet()) {
            // What is left of an open transaction differs once it has ended.
            if (topic.startsWith("__") || topic.equals("open")) {
                continue;
            }
            for (TopicPartition partition : partitions(topic)) {
                System.out.println("offsets " + partition
                    + " " + offset(partition, OffsetSpec.earliest(), UNCOMMITTED)
                    + " " + offset(partition, OffsetSpec.latest(), UNCOMMITTED)
                    + " " + offset(partition, OffsetSpec.latest(), IsolationLevel.READ_COMMITTED));
            }
            if (topic.equals("compacted")) {
                newest(topic).values().forEach(System.out::println);
            } else {
                for (TopicPartition partition : partitions(topic)) {
                    long later = offset(
                        partition, OffsetSpec.forTimestamp(TIME + 20_000), UNCOMMITTED);
                    System.out.println("later " + partition + " " + later);
                }
                read(topic, "read_uncommitted").forEach(System.out::println);
                for (String line : read(topic, "read_committed")) {
                    System.out.println("committed " + line);
                }
            }
        }
        Set<String> groups = new TreeSet<>();
        Map<String, Set<String>> configured = new TreeMap<>();
        for (GroupListing listed : admin.listGroups().all().get()) {
            String group = listed.groupId();
            configured.put(group, configs(ConfigResource.Type.GROUP, group));
            if (listed.type().equals(Optional.of(GroupType.SHARE))) {
                System.out.println("share group " + group + " " + shared(group));
            } else {
                groups.add(group);
            }
        }
        for (String group : groups) {
            Set<String> lines = new TreeSet<>();
            var offsets = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata();
            offsets.get().forEach((partition, at) -> lines.add(partition + " " + at.offset() + " "
                + at.leaderEpoch().orElse(-1) + " " + at.metadata()));
            System.out.println("group " + group + " " + lines);
        }
        configured.forEach((group, set) -> System.out.println("configs of " + group + " " + set));
    }

    /** Where a share group begins in each partition. */
    private Set<String> shared(String group) throws Exception {
        Set<String> lines = new TreeSet<>();
        admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec()))
            .partitionsToOffsetInfo(group).get()
            .forEach((partition, at) -> lines.add(partition + " " + at.startOffset()));
        return lines;
    }

    /** What is set for a topic, for a group or for all brokers. */
    private Set<String> configs(ConfigResource.Type type, String name) throws Exception {
        ConfigEntry.ConfigSource source = switch (type) {
            case TOPIC -> ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG;
            case GROUP -> ConfigEntry.ConfigSource.DYNAMIC_GROUP_CONFIG;
            case BROKER -> ConfigEntry.ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG;
            default -> throw new IllegalArgumentException(type.toString());
        };
        ConfigResource resource = new ConfigResource(type, name);
        Set<String> set = new TreeSet<>();
        var configs = admin.describeConfigs(List.of(resource)).all().get().get(resource);
        for (ConfigEntry entry : configs.entries()) {
            if (entry.source() == source) {
                set.add(entry.name() + "=" + entry.value());
            }
        }
        return set;
    }

    /** The last value of each key: how much of the others is left depends on the cleaner's pace. */
    private Map<String, String> newest(String topic) throws Exception {
        Map<String, String> newest = new TreeMap<>();
        for (ConsumerRecord<byte[], byte[]> record : records(topic, "read_uncommitted")) {
            String key = text(record.key());
            if (record.value() == null) {
                newest.remove(key);
            } else {
                newest.put(key, line(record));
            }
        }
        return newest;
    }

    private List<String> read(String topic, String isolation) throws Exception {
        List<String> lines = new ArrayList<>();
        for (ConsumerRecord<byte[], byte[]> record : records(topic, isolation)) {
            lines.add(line(record));
        }
        return lines;
    }

    private List<ConsumerRecord<byte[], byte[]>> records(String topic, String isolation)
        throws Exception {
        List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
        try (KafkaConsumer<byte[], byte[]> consumer =
            consumer(Map.of("isolation.level", isolation))) {
            for (TopicPartition partition : partitions(topic)) {
                consumer.assign(List.of(partition));
                consumer.seekToBeginning(List.of(partition));
                long end = consumer.endOffsets(List.of(partition)).get(partition);
                while (consumer.position(partition) < end) {
                    consumer.poll(POLL).forEach(records::add);
                }
            }
        }
        return records;
    }

    private static String line(ConsumerRecord<byte[], byte[]> record) {
        StringBuilder headers = new StringBuilder();
        record.headers().forEach(header ->
            headers.append(' ').append(header.key()).append('=').append(text(header.value())));
        String value = text(record.value());
        // Only the oldest format has a type for "no time".
        String time = record.timestamp() == ConsumerRecord.NO_TIMESTAMP
            ? "untimed" : record.timestampType() + " " + record.timestamp();
        return "record " + record.topic() + "-" + record.partition() + " " + record.offset() + " "
            + time + " " + text(record.key()) + " "
            + (value.length() > 100 ? value.length() + " bytes " + value.hashCode() : value)
            + headers;
    }

    private static String text(byte[] bytes) {
        return bytes == null ? "null" : new String(bytes, StandardCharsets.UTF_8);
    }

    private void create(String name, int partitions, Map<String, String> configs)
        throws Exception {
        NewTopic topic = new NewTopic(name, partitions, (short) 1).configs(configs);
        admin.createTopics(List.of(topic)).all().get();
    }

    private Collection<TopicPartition> partitions(String topic) throws Exception {
        List<TopicPartition> partitions = new ArrayList<>();
        admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions()
            .forEach(partition -> partitions.add(new TopicPartition(topic, partition.partition())));
        return partitions;
    }

    private long earliest(String topic) throws Exception {
        return offset(new TopicPartition(topic, 0), OffsetSpec.earliest(), UNCOMMITTED);
    }

    private long latest(String topic, IsolationLevel isolation) throws Exception {
        return offset(new TopicPartition(topic, 0), OffsetSpec.latest(), isolation);
    }

    private long offset(TopicPartition partition, OffsetSpec spec, IsolationLevel isolation)
        throws Exception {
        return admin.listOffsets(Map.of(partition, spec), new ListOffsetsOptions(isolation))
            .partitionResult(partition).get().offset();
    }

    private int count(String topic) throws Exception {
        return records(topic, "read_uncommitted").size();
    }

    /** Whoever runs this ends it when it takes too long. */
    private static void until(String what, Callable<Boolean> holds) throws Exception {
        System.err.println("waiting until " + what);
        while (!holds.call()) {
            Thread.sleep(200);
        }
    }

    private KafkaProducer<String, String> transactional(String id, int timeoutMs) {
        KafkaProducer<String, String> producer =
            producer(Map.of("transactional.id", id, "transaction.timeout.ms", timeoutMs));
        producer.initTransactions();
        return producer;
    }

    private KafkaProducer<String, String> producer(Map<String, Object> configs) {
        Map<String, Object> all = new HashMap<>(configs);
        all.put("bootstrap.servers", bootstrap);
        return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
    }

    private KafkaConsumer<byte[], byte[]> consumer(Map<String, Object> configs) {
        Map<String, Object> all = new HashMap<>(configs);
        all.put("bootstrap.servers", bootstrap);
        all.put("enable.auto.commit", false);
        all.putIfAbsent("auto.offset.reset", "earliest");
        return new KafkaConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }
}
