import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.DescribeTopicsOptions;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Transactional producers, consumers of committed records, and the tools that know both. */
final class Transactions {
    private static final String COMMITTED = "read_committed";
    private static final String UNCOMMITTED = "read_uncommitted";

    private final Matrix matrix;
    private final String bootstrap;

    Transactions(Matrix matrix, String bootstrap) {
        this.matrix = matrix;
        this.bootstrap = bootstrap;
    }

    void run() {
        matrix.step("transactions: only what is committed is read", this::committedRecords);
        matrix.step("transactions: offsets are committed with the records", this::committedOffsets);
        matrix.step("transactions: a new producer fences the one before", this::fencing);
        matrix.step("transactions: servers share a topic of commands", this::commands);
        matrix.step("transactions: a producer goes on after its timeout", this::timeout);
        matrix.step("transactions tool", this::tool);
        matrix.step("TransactionalMessageCopier", this::copier);
    }

    private void committedRecords() throws Exception {
        String name = matrix.created("committed", 2);
        try (Producer<String, String> producer = producer(name, 60_000)) {
            producer.initTransactions();
            producer.beginTransaction();
            send(producer, name, "a", "b", "c");
            producer.flush();
            Steps.expectEquals(List.of("a", "b", "c"), read(name, UNCOMMITTED));
            Steps.expectEquals(List.of(), read(name, COMMITTED));
            producer.abortTransaction();
            producer.beginTransaction();
            send(producer, name, "d", "e");
            commit(producer);
        }
        expectCommitted(name, List.of("d", "e"));
        Steps.expectEquals(List.of("a", "b", "c", "d", "e"), read(name, UNCOMMITTED));
    }

    private void committedOffsets() throws Exception {
        String input = matrix.created("transformed", 1);
        String output = matrix.created("transformed-to", 1);
        matrix.send(input, 10, 0);
        TopicPartition partition = new TopicPartition(input, 0);
        try (Consumer<String, String> consumer = matrix.consumer(input);
                Producer<String, String> producer = producer(input, 60_000)) {
            consumer.subscribe(List.of(input));
            producer.initTransactions();
            for (boolean commits : new boolean[] {false, true}) {
                producer.beginTransaction();
                send(producer, output, Matrix.read(consumer, 10).toArray(new String[0]));
                producer.sendOffsetsToTransaction(
                    Map.of(partition, new OffsetAndMetadata(10)), consumer.groupMetadata());
                if (commits) {
                    producer.commitTransaction();
                } else {
                    producer.abortTransaction();
                }
                OffsetAndMetadata committed = consumer.committed(Set.of(partition)).get(partition);
                Steps.expectEquals(commits, committed != null && committed.offset() == 10);
                consumer.seekToBeginning(List.of(partition));
            }
        }
        expectCommitted(output, numbers(10));
    }

    private void fencing() throws Exception {
        String name = matrix.created("fenced", 1);
        try (Producer<String, String> first = producer(name, 60_000);
                Producer<String, String> second = producer(name, 60_000)) {
            first.initTransactions();
            first.beginTransaction();
            send(first, name, "first");
            first.flush();
            second.initTransactions();
            try {
                first.commitTransaction();
                throw new AssertionError("the first producer has committed");
            } catch (ProducerFencedException expected) {
                // The second one has its transactional id.
            }
            second.beginTransaction();
            send(second, name, "second");
            commit(second);
        }
        expectCommitted(name, List.of("second"));
    }

    /**
     * As the servers of ksqlDB do: each command has a new producer, always with the same id, and is
     * written only by who knows all commands before it.
     */
    private void commands() throws Exception {
        String name = matrix.created("commands", 1);
        expectWritable(name);
        List<String> written = new ArrayList<>();
        for (String command : List.of("1: create", "2: insert")) {
            try (Producer<String, String> server = producer(name, 60_000)) {
                beginCommand(server, name, written);
                send(server, name, command);
                commit(server);
            }
            written.add(command);
        }
        try (Producer<String, String> first = producer(name, 60_000);
                Producer<String, String> second = producer(name, 60_000)) {
            beginCommand(first, name, written);
            beginCommand(second, name, written);
            try {
                first.send(new ProducerRecord<>(name, 0, null, "3: of the first")).get();
                first.commitTransaction();
                throw new AssertionError("the first server has written its command");
            } catch (ExecutionException | KafkaException expected) {
                // The second one has its transactional id.
            }
            send(second, name, "3: of the second");
            commit(second);
        }
        written.add("3: of the second");
        expectCommitted(name, written);
    }

    /** Whoever has begun can read all that was committed before: no transaction is left open. */
    private void beginCommand(
            Producer<String, String> server, String name, List<String> written) {
        server.initTransactions();
        server.beginTransaction();
        Steps.expectEquals(written, read(name, COMMITTED));
    }

    private void expectWritable(String name) throws Exception {
        try (Admin admin = matrix.admin()) {
            Set<AclOperation> allowed = admin.describeTopics(
                    List.of(name), new DescribeTopicsOptions().includeAuthorizedOperations(true))
                .allTopicNames().get().get(name).authorizedOperations();
            Steps.expectEquals(true, allowed != null && allowed.contains(AclOperation.WRITE));
        }
    }

    private void timeout() throws Exception {
        String name = matrix.created("late", 1);
        try (Producer<String, String> producer = producer(name, 1_000)) {
            producer.initTransactions();
            producer.beginTransaction();
            send(producer, name, "late");
            producer.flush();
            awaitState(name, TransactionState.COMPLETE_ABORT);
            producer.abortTransaction();
            producer.beginTransaction();
            send(producer, name, "next");
            commit(producer);
        }
        expectCommitted(name, List.of("next"));
    }

    private void tool() throws Exception {
        String name = matrix.created("listed", 1);
        try (Producer<String, String> producer = producer(name, 60_000)) {
            producer.initTransactions();
            producer.beginTransaction();
            send(producer, name, "a");
            producer.flush();
            Steps.expect(matrix.tool("TransactionsCommand", "list").ok(),
                name + "\\s+\\d+\\s+\\d+\\s+Ongoing");
            Steps.expect(matrix.tool("TransactionsCommand", "describe",
                "--transactional-id", name).ok(),
                name + "\\s+\\d+\\s+\\d+\\s+Ongoing\\s+60000\\s+\\d+\\s+\\d+\\s+" + name + "-0");
            String hanging = matrix.tool("TransactionsCommand", "find-hanging",
                "--topic", name).ok();
            if (hanging.contains(name)) throw new AssertionError(hanging);
            producer.commitTransaction();
        }
        awaitState(name, TransactionState.COMPLETE_COMMIT);
    }

    private void copier() throws Exception {
        String input = matrix.created("copied", 1);
        String output = matrix.created("copy", 1);
        matrix.send(input, 500, 0);
        String out = Matrix.process(Invocation.TOOLS + "TransactionalMessageCopier",
            "--broker-list", bootstrap, "--input-topic", input, "--input-partition", "0",
            "--output-topic", output, "--transactional-id", input, "--consumer-group", input,
            "--transaction-size", "50", "--enable-random-aborts", "--use-group-metadata");
        Steps.expect(out, "\"stage\":\"ShutdownComplete\".*\"totalProcessed\":500");
        expectCommitted(output, numbers(500));
    }

    private Producer<String, String> producer(String transactionalId, int timeoutMs) {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", bootstrap);
        properties.put("transactional.id", transactionalId);
        properties.put("transaction.timeout.ms", Integer.toString(timeoutMs));
        return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    }

    /** Sends values to the partitions of a topic in turn. */
    private static void send(Producer<String, String> producer, String name, String... values) {
        int partitions = producer.partitionsFor(name).size();
        for (int i = 0; i < values.length; i++) {
            producer.send(new ProducerRecord<>(name, i % partitions, null, values[i]));
        }
    }

    /**
     * Without the flush, the client's sender can miss a batch that was just added and send EndTxn
     * before it. The coordinator then has no transaction to commit.
     */
    private static void commit(Producer<String, String> producer) {
        producer.flush();
        producer.commitTransaction();
    }

    /** The numbers below {@code count} as texts, in the order of {@link #read}. */
    private static List<String> numbers(int count) {
        return IntStream.range(0, count).mapToObj(Integer::toString).sorted().toList();
    }

    /** The coordinator writes the markers of a transaction after its answer to the producer. */
    private void expectCommitted(String name, List<String> values) throws Exception {
        long deadline = System.nanoTime() + Steps.PATIENCE.toNanos();
        while (!read(name, COMMITTED).equals(values) && System.nanoTime() < deadline) {
            Thread.sleep(100);
        }
        Steps.expectEquals(values, read(name, COMMITTED));
    }

    private void awaitState(String transactionalId, TransactionState state) throws Exception {
        TransactionState found = null;
        long deadline = System.nanoTime() + Steps.PATIENCE.toNanos();
        try (Admin admin = matrix.admin()) {
            while (found != state && System.nanoTime() < deadline) {
                found = admin.describeTransactions(List.of(transactionalId))
                    .description(transactionalId).get().state();
                Thread.sleep(100);
            }
        }
        Steps.expectEquals(state, found);
    }

    /** All values up to the end that a consumer with this isolation level is told, sorted. */
    private List<String> read(String name, String isolation) {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", bootstrap);
        properties.put("isolation.level", isolation);
        List<String> values = new ArrayList<>();
        try (Consumer<String, String> consumer = new KafkaConsumer<>(
                properties, new StringDeserializer(), new StringDeserializer())) {
            List<TopicPartition> partitions = consumer.partitionsFor(name).stream()
                .map(info -> new TopicPartition(name, info.partition())).toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
            long deadline = System.nanoTime() + Steps.PATIENCE.toNanos();
            while (partitions.stream().anyMatch(it -> consumer.position(it) < ends.get(it))) {
                if (System.nanoTime() > deadline) throw new AssertionError("only " + values);
                consumer.poll(Duration.ofMillis(200)).forEach(record -> values.add(record.value()));
            }
        }
        return values.stream().sorted().toList();
    }
}
