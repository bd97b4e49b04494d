import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.StreamsGroupDescription;
import org.apache.kafka.clients.admin.StreamsGroupMemberDescription;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.ShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * What the tools of Apache Kafka print of groups of all kinds, their configs and transactions.
 *
 * <p>Usage: Outputs COMMAND BOOTSTRAP_SERVERS, with one of the commands
 *
 * <ul>
 *   <li>fill: makes groups and transactions, one of which stays open and one hangs;
 *   <li>show: prints what the tools say of them and change: the same for the same state.
 * </ul>
 */
public final class Outputs {
    private static final String GROUPS = Invocation.TOOLS + "consumer.group.ConsumerGroupCommand";
    private static final String SHARES = Invocation.TOOLS + "consumer.group.ShareGroupCommand";
    private static final String STREAMS = Invocation.TOOLS + "streams.StreamsGroupCommand";
    private static final String TRANSACTIONS = Invocation.TOOLS + "TransactionsCommand";
    private static final String CONFIGS = "org.apache.kafka.tools.ConfigCommand";
    /** Where coordinators keep what they know of transactions. */
    private static final String TRANSACTION_STATE = "__transaction_state";
    private static final int RECORDS = 20;
    /** Of the first record. */
    private static final long TIME = 1_700_000_000_000L;
    /** Columns that differ from run to run: times, and ids that members get at random. */
    private static final Set<String> OF_THE_MOMENT =
        Set.of("LastTimestamp", "TransactionDurationMs", "Duration(min)", "CONSUMER-ID");

    private final String bootstrap;

    private Outputs(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] args) throws Exception {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "off");
        Outputs outputs = new Outputs(args[1]);
        switch (args[0]) {
            case "fill" -> outputs.fill();
            case "show" -> outputs.show();
            default -> throw new IllegalArgumentException(args[0]);
        }
        System.out.flush();
        // A transaction that was left open is not aborted on the way out.
        Runtime.getRuntime().halt(0);
    }

    private void fill() throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            // Its records are old.
            NewTopic orders = new NewTopic("orders", 2, (short) 1)
                .configs(Map.of("retention.ms", "-1"));
            NewTopic held = new NewTopic("held", 1, (short) 1);
            NewTopic hanging = new NewTopic("hanging", 1, (short) 1);
            admin.createTopics(List.of(orders, held, hanging)).all().get();
            hang(admin);
            for (String group : List.of("moved", "gone", "kept")) {
                admin.alterConsumerGroupOffsets(group, Map.of(
                    new TopicPartition("orders", 0), new OffsetAndMetadata(7),
                    new TopicPartition("orders", 1), new OffsetAndMetadata(3))).all().get();
            }
            AlterConfigOp earliest = new AlterConfigOp(
                new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(
                new ConfigResource(ConfigResource.Type.GROUP, "shared"), List.of(earliest)))
                .all().get();
        }
        try (KafkaProducer<String, String> producer = producer("finished")) {
            producer.beginTransaction();
            for (int number = 0; number < RECORDS; number++) {
                producer.send(new ProducerRecord<>(
                    "orders", number % 2, TIME + 1_000L * number, null, "order " + number));
            }
            producer.flush();
            producer.commitTransaction();
        }
        join("classic");
        join("consumer");
        share();
        stream();
        KafkaProducer<String, String> open = producer("open");
        open.beginTransaction();
        open.send(new ProducerRecord<>("held", "of an open transaction")).get();
    }

    /** A transaction that no coordinator knows any more. */
    private void hang(Admin admin) throws Exception {
        KafkaProducer<String, String> lost = producer("lost");
        lost.beginTransaction();
        lost.send(new ProducerRecord<>("hanging", "of a hanging transaction")).get();
        admin.deleteTopics(List.of(TRANSACTION_STATE)).all().get();
        // Until the broker hears of it, the next producer would get a coordinator that forgets it.
        ListTopicsOptions all = new ListTopicsOptions().listInternal(true);
        while (admin.listTopics(all).names().get().contains(TRANSACTION_STATE)) {
            Thread.sleep(20);
        }
    }

    /** A group of the protocol that has no members any more. */
    private void join(String protocol) {
        try (Consumer<String, String> consumer = consumer("of-protocol-" + protocol, protocol)) {
            consumer.subscribe(List.of("orders"));
            for (int read = 0; read < RECORDS; ) {
                read += consumer.poll(Duration.ofMillis(200)).count();
            }
            consumer.commitSync();
        }
    }

    /** A share group that has no members any more. */
    private void share() {
        try (ShareConsumer<String, String> consumer = shareConsumer("shared")) {
            consumer.subscribe(List.of("orders"));
            for (int read = 0; read < RECORDS; ) {
                read += consumer.poll(Duration.ofMillis(200)).count();
            }
            consumer.commitSync();
        }
    }

    /** A streams group with internal topics, and without members: they leave at the end. */
    private void stream() throws Exception {
        CountDownLatch counted = new CountDownLatch(RECORDS);
        try (KafkaStreams streams = counting(counted)) {
            streams.start();
            counted.await();
        }
    }

    /** The application whose group is "streamed". */
    private KafkaStreams counting(CountDownLatch counted) {
        Serde<String> text = Serdes.String();
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("orders", Consumed.with(text, text))
            .groupBy((key, order) -> order, Grouped.with(text, text))
            .count(Materialized.<String, Long>as(Stores.inMemoryKeyValueStore("counted"))
                .withKeySerde(text)
                .withValueSerde(Serdes.Long()))
            .toStream()
            .foreach((order, count) -> counted.countDown());
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("application.id", "streamed");
        settings.put("group.protocol", "streams");
        // A cache would hold the counts back until the next commit.
        settings.put("statestore.cache.max.bytes", 0);
        return new KafkaStreams(builder.build(), settings);
    }

    private void show() throws Exception {
        listsAndDescriptions();
        resets();
        busy("classic");
        busy("consumer");
        deletions();
        configs();
        shares();
        streams();
        transactions();
    }

    private void listsAndDescriptions() throws Exception {
        groups("--list");
        groups("--list", "--state");
        groups("--list", "--type");
        groups("--list", "--state", "Empty", "--type", "consumer");
        for (String group : List.of("moved", "of-protocol-classic", "of-protocol-consumer")) {
            groups("--describe", "--group", group);
            groups("--describe", "--group", group, "--verbose");
            groups("--describe", "--group", group, "--state");
            groups("--describe", "--group", group, "--members", "--verbose");
        }
        groups("--describe", "--all-groups");
        groups("--describe", "--group", "nobody");
    }

    private void resets() throws Exception {
        List<List<String>> targets = List.of(
            List.of("--to-earliest"), List.of("--to-latest"), List.of("--to-current"),
            List.of("--to-offset", "5"), List.of("--to-offset", "500"), List.of("--shift-by", "-2"),
            List.of("--to-datetime", "2023-11-14T22:13:25.000Z"));
        for (List<String> target : targets) {
            for (String how : List.of("--dry-run", "--execute")) {
                List<String> args = new ArrayList<>(List.of(
                    "--reset-offsets", "--group", "moved", "--topic", "orders", how));
                args.addAll(target);
                groups(args.toArray(new String[0]));
            }
            groups("--describe", "--group", "moved");
        }
        groups("--reset-offsets", "--group", "moved", "--topic", "orders:1", "--to-offset", "4",
            "--export", "--dry-run");
        groups("--reset-offsets", "--group", "new", "--topic", "orders", "--to-earliest",
            "--execute");
        groups("--reset-offsets", "--group", "moved", "--topic", "unknown", "--to-earliest",
            "--execute");
    }

    /** A group of the protocol while it has a member. */
    private void busy(String protocol) throws Exception {
        String group = "busy-" + protocol;
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
                Consumer<String, String> consumer = consumer(group, protocol)) {
            consumer.subscribe(List.of("orders"));
            while (consumer.assignment().isEmpty() || !isStable(admin, group)) {
                consumer.poll(Duration.ofMillis(200));
            }
            groups("--describe", "--group", group);
            groups("--describe", "--group", group, "--state");
            groups("--describe", "--group", group, "--state", "--verbose");
            groups("--describe", "--group", group, "--members");
            groups("--describe", "--group", group, "--members", "--verbose");
            groups("--reset-offsets", "--group", group, "--topic", "orders", "--to-latest",
                "--execute");
            groups("--delete", "--group", group);
        }
    }

    private static boolean isStable(Admin admin, String group) throws Exception {
        return admin.describeConsumerGroups(List.of(group)).describedGroups().get(group).get()
            .groupState() == GroupState.STABLE;
    }

    private void deletions() throws Exception {
        groups("--delete-offsets", "--group", "moved", "--topic", "orders:0");
        groups("--describe", "--group", "moved");
        groups("--delete-offsets", "--group", "moved", "--topic", "unknown");
        groups("--delete-offsets", "--group", "nobody", "--topic", "orders");
        groups("--delete", "--group", "gone");
        groups("--delete", "--group", "gone");
        groups("--describe", "--group", "gone");
        groups("--list");
    }

    private void shares() throws Exception {
        shares("--list");
        shares("--list", "--state", "Empty");
        shares("--describe", "--group", "shared", "--verbose");
        shares("--describe", "--group", "shared", "--state", "--verbose");
        shares("--describe", "--group", "shared", "--members");
        shares("--describe", "--group", "nobody");
        for (List<String> target : List.of(List.of("--to-latest"), List.of("--to-earliest"),
                List.of("--to-datetime", "2023-11-14T22:13:25.000Z"))) {
            for (String group : List.of("shared", "shared-later")) {
                List<String> args = new ArrayList<>(List.of(
                    "--reset-offsets", "--group", group, "--topic", "orders", "--execute"));
                args.addAll(target);
                shares(args.toArray(new String[0]));
                shares("--describe", "--group", group);
            }
        }
        shares("--describe", "--group", "shared-later", "--state", "--verbose");
        shares("--delete-offsets", "--group", "shared", "--topic", "orders");
        shares("--delete-offsets", "--group", "shared", "--topic", "orders");
        shares("--delete-offsets", "--group", "shared", "--topic", "unknown");
        shares("--delete-offsets", "--group", "nobody", "--topic", "orders");
        shares("--describe", "--group", "shared");
        shares("--delete", "--group", "shared");
        shares("--delete", "--group", "shared");
        shares("--list");
        busyShare();
    }

    /** A share group while it has a member. */
    private void busyShare() throws Exception {
        String group = "busy-share";
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
                ShareConsumer<String, String> consumer = shareConsumer(group)) {
            consumer.subscribe(List.of("orders"));
            while (!hasShares(admin, group)) {
                consumer.poll(Duration.ofMillis(200));
            }
            shares("--describe", "--group", group, "--state");
            shares("--describe", "--group", group, "--members");
            shares("--reset-offsets", "--group", group, "--topic", "orders", "--to-latest",
                "--execute");
            shares("--delete", "--group", group);
        }
    }

    /** Whether a member of the share group has both partitions: each needs a state before. */
    private static boolean hasShares(Admin admin, String group) throws Exception {
        try {
            return admin.describeShareGroups(List.of(group)).describedGroups().get(group).get()
                .members().stream()
                .anyMatch(member -> member.assignment().topicPartitions().size() == 2);
        } catch (ExecutionException failed) {
            if (failed.getCause() instanceof GroupIdNotFoundException) {
                return false;
            }
            throw failed;
        }
    }

    private void configs() throws Exception {
        configs("--describe", "--group", "shared");
        configs("--describe", "--group", "shared", "--all");
        configs("--alter", "--group", "shared", "--add-config",
            "share.session.timeout.ms=50000,share.isolation.level=read_committed");
        configs("--alter", "--group", "new", "--add-config", "streams.num.standby.replicas=1");
        configs("--alter", "--group", "shared", "--delete-config", "share.isolation.level");
        // Brokers hear of a change a moment later.
        Thread.sleep(1_000);
        configs("--describe", "--entity-type", "groups");
        configs("--describe", "--group", "nobody");
    }

    private void streams() throws Exception {
        streams("--list");
        streams("--list", "--state");
        streams("--describe", "--group", "streamed", "--verbose");
        streams("--describe", "--group", "streamed", "--state", "--verbose");
        streams("--describe", "--group", "streamed", "--members", "--verbose");
        for (String target : List.of("--to-earliest", "--to-latest")) {
            for (String how : List.of("--dry-run", "--execute")) {
                streams("--reset-offsets", "--group", "streamed", "--input-topic", "orders",
                    target, how);
            }
        }
        streams("--delete-offsets", "--group", "streamed", "--input-topic", "orders:0");
        streams("--reset-offsets", "--group", "streamed", "--all-input-topics", "--to-current",
            "--dry-run");
        busyStreams();
        streams("--delete", "--group", "streamed", "--delete-all-internal-topics");
        streams("--delete", "--group", "streamed");
        streams("--list");
    }

    /** The streams group while it has a member. On return, it has none. */
    private void busyStreams() throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            try (KafkaStreams streams = counting(new CountDownLatch(0))) {
                streams.start();
                StreamsGroupMemberDescription member = await(admin, Outputs::hasTasks)
                    .members().iterator().next();
                streams("--describe", "--group", "streamed", "--state");
                String[] members = {"--describe", "--group", "streamed", "--members"};
                // Both ids are random, and the second one is a part of the client's id, too.
                String out = output(STREAMS, members)
                    .replace(member.memberId(), "*").replace(member.processId(), "*");
                print("kafka-streams-groups", members, out);
                streams("--delete", "--group", "streamed");
            }
            await(admin, group -> group.groupState() == GroupState.EMPTY);
        }
    }

    private static boolean hasTasks(StreamsGroupDescription group) {
        return group.groupState() == GroupState.STABLE && group.members().stream()
            .anyMatch(member -> !member.assignment().activeTasks().isEmpty());
    }

    /** Waits until something holds of the streams group. */
    private static StreamsGroupDescription await(
        Admin admin, Predicate<StreamsGroupDescription> holds) throws Exception {
        while (true) {
            StreamsGroupDescription group =
                admin.describeStreamsGroups(List.of("streamed")).all().get().get("streamed");
            if (holds.test(group)) {
                return group;
            }
            Thread.sleep(200);
        }
    }

    private void transactions() throws Exception {
        transactions("list");
        transactions("list", "--duration-filter", "3600000");
        transactions("list", "--transactional-id-pattern", "fin.*");
        transactions("describe", "--transactional-id", "finished");
        transactions("describe", "--transactional-id", "open");
        transactions("describe", "--transactional-id", "unknown");
        transactions("describe-producers", "--topic", "orders", "--partition", "0");
        transactions("describe-producers", "--topic", "held", "--partition", "0");
        transactions("find-hanging", "--topic", "held");
        // Those that have been open for less than a minute count, too.
        for (String topic : List.of("held", "hanging")) {
            transactions("find-hanging", "--topic", topic, "--max-transaction-timeout", "0");
        }
        transactions("abort", "--topic", "hanging", "--partition", "0", "--start-offset", "0");
        transactions("find-hanging", "--topic", "hanging", "--max-transaction-timeout", "0");
        transactions("abort", "--topic", "held", "--partition", "0", "--start-offset", "9");
        transactions("abort", "--topic", "held", "--partition", "0", "--start-offset", "0");
        transactions("describe-producers", "--topic", "held", "--partition", "0");
        transactions("forceTerminateTransaction", "--transactionalId", "open");
    }

    private void groups(String... args) throws Exception {
        print("kafka-consumer-groups", args, output(GROUPS, args));
    }

    private void shares(String... args) throws Exception {
        print("kafka-share-groups", args, output(SHARES, args));
    }

    private void streams(String... args) throws Exception {
        print("kafka-streams-groups", args, output(STREAMS, args));
    }

    private void configs(String... args) throws Exception {
        print("kafka-configs", args, output(CONFIGS, args));
    }

    private void transactions(String... args) throws Exception {
        print("kafka-transactions", args, output(TRANSACTIONS, args));
    }

    private String output(String tool, String... args) throws Exception {
        List<String> all = new ArrayList<>(List.of("--bootstrap-server", bootstrap));
        all.addAll(List.of(args));
        return new Invocation(tool, all, "").any();
    }

    /** Rows are sorted: brokers list groups and transactions in any order. */
    private static void print(String tool, String[] args, String out) {
        String name = tool + " " + String.join(" ", args);
        List<String> lines = out.lines().filter(line -> !line.startsWith("\tat ")).toList();
        List<String> columns = lines.stream().filter(line -> !line.isBlank()).findFirst()
            .map(Outputs::words).orElse(List.of());
        lines.stream().map(line -> row(columns, words(line))).filter(line -> !line.isEmpty())
            .sorted().forEach(line -> System.out.println(name + ": " + line));
        System.out.println(name + ": end");
    }

    private static List<String> words(String line) {
        return Arrays.asList(line.strip().split("\\s+"));
    }

    private static String row(List<String> columns, List<String> words) {
        // The last column may be empty.
        boolean isRow = words.size() == columns.size() || words.size() == columns.size() - 1;
        List<String> shown = new ArrayList<>();
        for (int at = 0; at < words.size(); at++) {
            shown.add(isRow && OF_THE_MOMENT.contains(columns.get(at)) ? "*" : words.get(at));
        }
        return shown.stream().collect(Collectors.joining(" "));
    }

    private KafkaProducer<String, String> producer(String transactionalId) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("transactional.id", transactionalId);
        // The longest that the node allows: it has to be open when the last of them is asked.
        settings.put("transaction.timeout.ms", 86_400_000);
        KafkaProducer<String, String> producer =
            new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    private ShareConsumer<String, String> shareConsumer(String group) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("group.id", group);
        return new KafkaShareConsumer<>(
            settings, new StringDeserializer(), new StringDeserializer());
    }

    private Consumer<String, String> consumer(String group, String protocol) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("group.id", group);
        settings.put("group.protocol", protocol);
        settings.put("enable.auto.commit", false);
        settings.put("auto.offset.reset", "earliest");
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }
}
