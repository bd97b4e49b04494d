import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidUpdateVersionException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.scram.ScramLoginModule;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

/**
 * The clients of a secured cluster whose nodes 0, 1 and 2 are being replaced. Arguments: BOOTSTRAP
 * CA_FILE PASSWORD. Prints one line for each command on stdin, and exits with 1 on any failure.
 */
public final class Replacement {
    private static final int NODES = 3;
    private static final String USER = "app";
    /** {@link #USER} may only describe this topic. Node N leads partition N. */
    private static final String FORBIDDEN = "payroll";

    private final String bootstrap;
    private final String caFile;
    private final String password;
    private final Admin admin;
    private final ReplacementLoad load;

    private Replacement(String bootstrap, String caFile, String password) {
        this.bootstrap = bootstrap;
        this.caFile = caFile;
        this.password = password;
        admin = Admin.create(config("admin"));
        load = new ReplacementLoad(config(USER));
    }

    public static void main(String[] arguments) throws Exception {
        System.getProperties().putIfAbsent("org.slf4j.simpleLogger.defaultLogLevel", "error");
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            System.err.print(thread.getName() + " failed: ");
            error.printStackTrace();
            System.exit(1);
        });
        var clients = new Replacement(arguments[0], arguments[1], arguments[2]);
        var commands = new BufferedReader(new InputStreamReader(System.in));
        for (String command; (command = commands.readLine()) != null; ) {
            System.out.println(clients.execute(command));
        }
        System.exit(0);
    }

    private Object execute(String command) throws Exception {
        return switch (command) {
            case "start" -> start();
            case "progress" -> load.awaitProgress();
            case "settle" -> settle();
            case "controller" -> admin.describeMetadataQuorum().quorumInfo().get().leaderId();
            case "expect-extensions-rejected" -> expectExtensionsRejected();
            case "finish" -> load.finish();
            default -> throw new IllegalArgumentException("unknown command " + command);
        };
    }

    private Map<String, Object> config(String user) {
        return new HashMap<>(Map.of(
            "bootstrap.servers", bootstrap,
            "security.protocol", "SASL_SSL",
            "ssl.truststore.type", "PEM",
            "ssl.truststore.location", caFile,
            "sasl.mechanism", "SCRAM-SHA-512",
            "sasl.jaas.config", "%s required username=\"%s\" password=\"%s\";"
                .formatted(ScramLoginModule.class.getName(), user, password),
            "key.serializer", IntegerSerializer.class,
            "value.serializer", IntegerSerializer.class,
            "key.deserializer", IntegerDeserializer.class,
            "value.deserializer", IntegerDeserializer.class));
    }

    private String start() throws Exception {
        ReplacementLoad.await(this::findUnhealthy);
        var scram = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096);
        admin.alterUserScramCredentials(
            List.of(new UserScramCredentialUpsertion(USER, scram, password))).all().get();
        admin.createAcls(List.of(
            allow(ResourceType.TOPIC, "app-", AclOperation.READ),
            allow(ResourceType.TOPIC, "app-", AclOperation.WRITE),
            allow(ResourceType.GROUP, "app-", AclOperation.READ),
            allow(ResourceType.TRANSACTIONAL_ID, "app-", AclOperation.WRITE),
            allow(ResourceType.TOPIC, FORBIDDEN, AclOperation.DESCRIBE))).all().get();
        var group = new ConfigResource(ConfigResource.Type.GROUP, ReplacementLoad.SHARE_GROUP);
        admin.incrementalAlterConfigs(Map.of(group, List.of(
            set("share.auto.offset.reset", "earliest"),
            set("share.isolation.level", "read_committed")))).all().get();
        var replicas = Map.of(0, List.of(0, 1, 2), 1, List.of(1, 2, 0), 2, List.of(2, 0, 1));
        admin.createTopics(List.of(new NewTopic(FORBIDDEN, replicas),
            new NewTopic(ReplacementLoad.TOPIC, ReplacementLoad.PARTITIONS, (short) NODES)))
            .all().get();
        // A node that accepts a record has also applied the earlier user, ACLs and configs.
        try (var producer = new KafkaProducer<Integer, Integer>(config("admin"))) {
            for (int node = 0; node < NODES; node++) {
                producer.send(new ProducerRecord<>(FORBIDDEN, node, null, 0)).get();
            }
        }
        load.start();
        load.awaitProgress();
        return settle();
    }

    /** Waits until every node leads its partitions again, then checks the ACLs and the load. */
    private String settle() throws Exception {
        ReplacementLoad.await(this::findUnhealthy);
        var config = config(USER);
        config.put("enable.idempotence", false);
        try (var producer = new KafkaProducer<Integer, Integer>(config);
                var user = Admin.create(config)) {
            // Proves that the denials come from the leaders, not from the metadata request.
            Steps.expectEquals(NODES, producer.partitionsFor(FORBIDDEN).size());
            for (int node = 0; node < NODES; node++) {
                expectError("a write to node " + node, TopicAuthorizationException.class,
                    producer.send(new ProducerRecord<>(FORBIDDEN, node, null, 0)));
            }
            expectError("a forwarded deletion", TopicAuthorizationException.class,
                user.deleteTopics(List.of(FORBIDDEN)).all());
        }
        return load.awaitProgress();
    }

    /** Returns null if all replicas and voters are in sync. Elects the preferred leaders. */
    private String findUnhealthy() throws Exception {
        var brokers = admin.describeCluster().nodes().get();
        if (brokers.size() < NODES) return "the only brokers are " + brokers;
        var names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        for (var topic : admin.describeTopics(names).allTopicNames().get().values()) {
            for (var partition : topic.partitions()) {
                if (partition.isr().size() < NODES) return topic.name() + " " + partition;
                if (partition.leader().id() != partition.replicas().get(0).id()) {
                    admin.electLeaders(ElectionType.PREFERRED, null).partitions().get();
                    return topic.name() + " " + partition;
                }
            }
        }
        var quorum = admin.describeMetadataQuorum().quorumInfo().get();
        long caughtUp = quorum.voters().stream()
            .filter(voter -> voter.logEndOffset() >= quorum.highWatermark()).count();
        return caughtUp == NODES ? null : quorum.toString();
    }

    private String expectExtensionsRejected() throws InterruptedException {
        var update = Map.of("barnabas.extensions.version",
            new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.UPGRADE));
        return expectError("enabling the extensions", InvalidUpdateVersionException.class,
            admin.updateFeatures(update, new UpdateFeaturesOptions()).all());
    }

    private static String expectError(String what, Class<?> type, Future<?> result)
            throws InterruptedException {
        try {
            result.get();
        } catch (ExecutionException error) {
            if (type.isInstance(error.getCause())) return error.getCause().getMessage();
            throw new AssertionError(what + " did not fail with " + type.getSimpleName(), error);
        }
        throw new AssertionError(what + " succeeded");
    }

    private static AclBinding allow(ResourceType type, String prefix, AclOperation operation) {
        return new AclBinding(new ResourcePattern(type, prefix, PatternType.PREFIXED),
            new AccessControlEntry("User:" + USER, "*", operation, AclPermissionType.ALLOW));
    }

    private static AlterConfigOp set(String name, String value) {
        return new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
    }
}
