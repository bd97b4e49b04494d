import java.time.Duration;
import java.util.BitSet;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;

/**
 * A transactional producer of numbered records, and a classic, a KIP-848 and a share consumer. No
 * client is ever recreated: a fatal error or a failed check ends its thread with an exception.
 */
final class ReplacementLoad {
    static final String TOPIC = "app-orders";
    static final String SHARE_GROUP = "app-share";
    static final int PARTITIONS = 6;
    static final Duration TIMEOUT = Duration.ofMinutes(4);
    private static final Duration INTERVAL = Duration.ofMillis(200);
    private static final int ABORT_EVERY = 4;

    private final Map<String, Object> config;
    private final List<Reader> readers =
        List.of(new Reader("classic"), new Reader("consumer"), new Reader("share"));
    private final Thread producerThread = new Thread(this::produce, "producer");
    // The sets and counters, including those of the readers, are guarded by this object.
    private final BitSet committed = new BitSet();
    private final BitSet aborted = new BitSet();
    private int failedCommits;
    private volatile boolean isStopping;

    ReplacementLoad(Map<String, Object> config) {
        this.config = config;
    }

    void start() {
        producerThread.start();
        readers.forEach(reader -> new Thread(reader::run, reader.protocol).start());
    }

    /** Waits for more commits and an abort, and until every consumer has read all commits. */
    String awaitProgress() throws Exception {
        int target = committed().cardinality() + ABORT_EVERY * PARTITIONS;
        await(() -> committed().cardinality() < target ? "the producer does not commit" : null);
        return awaitReaders(readers);
    }

    /** Stops the producer. A new group then proves that the log still has every record once. */
    String finish() throws Exception {
        isStopping = true;
        producerThread.join();
        var audit = new Reader("classic");
        new Thread(() -> audit.consume("app-audit"), "audit").start();
        awaitReaders(List.of(audit));
        return awaitReaders(readers);
    }

    /** Polls until {@code problem} returns null. */
    static void await(Callable<String> problem) throws InterruptedException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (true) {
            String seen;
            try {
                seen = problem.call();
            } catch (Exception error) {
                seen = error.toString();
            }
            if (seen == null) return;
            if (System.nanoTime() - deadline > 0) throw new AssertionError("timed out: " + seen);
            Thread.sleep(INTERVAL.toMillis());
        }
    }

    private synchronized BitSet committed() {
        return (BitSet) committed.clone();
    }

    private String awaitReaders(List<Reader> awaited) throws InterruptedException {
        for (Reader reader : awaited) {
            BitSet missing = committed();
            await(() -> {
                synchronized (this) {
                    for (int number : reader.offsets.keySet()) {
                        reader.check(!aborted.get(number), "read the aborted record", number);
                        missing.clear(number);
                    }
                }
                return missing.isEmpty() ? null : reader + " has not read " + missing;
            });
        }
        synchronized (this) {
            return "%d records committed, %d aborted, %d failed commits; %s".formatted(
                committed.cardinality(), aborted.cardinality(), failedCommits, awaited);
        }
    }

    private Map<String, Object> configWith(Map<String, Object> overrides) {
        var merged = new HashMap<>(config);
        merged.putAll(overrides);
        return merged;
    }

    private void produce() {
        var overrides = Map.<String, Object>of("transactional.id", "app-producer",
            "max.block.ms", TIMEOUT.toMillis(), "transaction.timeout.ms", (int) TIMEOUT.toMillis());
        try (var producer = new KafkaProducer<Integer, Integer>(configWith(overrides))) {
            producer.initTransactions();
            for (int round = 1; !isStopping; round++) {
                int first = round * PARTITIONS;
                boolean isCommitted = transact(producer, first, round % ABORT_EVERY != 0);
                synchronized (this) {
                    (isCommitted ? committed : aborted).set(first, first + PARTITIONS);
                }
            }
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }

    /** Writes a record to each partition, and returns whether the transaction committed. */
    private boolean transact(KafkaProducer<Integer, Integer> producer, int first, boolean commits)
            throws InterruptedException {
        producer.beginTransaction();
        try {
            for (int partition = 0; partition < PARTITIONS; partition++) {
                producer.send(new ProducerRecord<>(TOPIC, partition, null, first + partition));
            }
            producer.flush();
            // Pausing here makes most nodes stop during an open transaction.
            Thread.sleep(INTERVAL.toMillis());
            if (commits) {
                producer.commitTransaction();
                return true;
            }
        } catch (KafkaException error) {
            error.printStackTrace();
            synchronized (this) {
                failedCommits++;
            }
        }
        // Throws if the error was fatal.
        producer.abortTransaction();
        return false;
    }

    private final class Reader implements ConsumerRebalanceListener {
        private final String protocol;
        /** The offset of each record read, by its number. */
        private final Map<Integer, Long> offsets = new HashMap<>();
        /** The last record read from each partition since it was assigned. */
        private final Map<Integer, Integer> lastNumbers = new HashMap<>();
        private int assignments;
        private int redelivered;

        Reader(String protocol) {
            this.protocol = protocol;
        }

        void run() {
            if (protocol.equals("share")) {
                consumeShared();
            } else {
                consume("app-" + protocol);
            }
        }

        void consume(String group) {
            var consumer = new KafkaConsumer<Integer, Integer>(configWith(Map.of(
                "group.id", group, "group.protocol", protocol,
                "isolation.level", "read_committed", "auto.offset.reset", "earliest")));
            consumer.subscribe(List.of(TOPIC), this);
            while (true) {
                for (var record : consumer.poll(INTERVAL)) {
                    Integer last = lastNumbers.put(record.partition(), record.value());
                    check(last == null || last < record.value(),
                        "went back without a rebalance to", record);
                    add(record);
                }
            }
        }

        private void consumeShared() {
            var overrides = Map.<String, Object>of("group.id", SHARE_GROUP);
            var consumer = new KafkaShareConsumer<Integer, Integer>(configWith(overrides));
            consumer.subscribe(List.of(TOPIC));
            while (true) consumer.poll(INTERVAL).forEach(this::add);
        }

        private void add(ConsumerRecord<Integer, Integer> record) {
            synchronized (ReplacementLoad.this) {
                Long earlier = offsets.put(record.value(), record.offset());
                if (earlier == null) return;
                check(earlier == record.offset(), "found a second copy of", record);
                redelivered++;
            }
        }

        void check(boolean holds, String problem, Object record) {
            if (!holds) throw new AssertionError(this + " " + problem + " " + record);
        }

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            partitions.forEach(partition -> lastNumbers.remove(partition.partition()));
            synchronized (ReplacementLoad.this) {
                if (!partitions.isEmpty()) assignments++;
            }
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

        @Override
        public String toString() {
            return "%s (%d assignments, %d redelivered)"
                .formatted(protocol, assignments, redelivered);
        }
    }
}
