import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.MessageUtil;

/**
 * Prints samples of every record type and version of a coordinator: group, share or transaction.
 *
 * <p>A line has a name, a key and a value, then the key and value that Barnabas must write for the
 * same state, if they differ. Kafka's classes encode all of them, from the schemas in its jars.
 */
public class RecordOracle {
    /** All fields set, tagged fields at their defaults, or nullable fields null. */
    enum Variant { SET, DEFAULT, NULL }

    static final ObjectMapper JSON = new ObjectMapper().enable(JsonParser.Feature.ALLOW_COMMENTS);
    static String generated;

    public static void main(String[] args) throws Exception {
        generated = "org.apache.kafka.coordinator." + args[0] + ".generated.";
        Class<?> types = Class.forName(generated + "CoordinatorRecordType");
        for (Object type : types.getEnumConstants()) {
            ApiMessage value = (ApiMessage) types.getMethod("newRecordValue").invoke(type);
            String name = value.getClass().getSimpleName().replaceAll("Value$", "");
            Map<String, String> lines = new LinkedHashMap<>();
            for (short version = 0; version <= value.highestSupportedVersion(); version++) {
                for (Variant variant : Variant.values()) {
                    String title = name + "/" + version + "/" + variant;
                    lines.putIfAbsent(line(name, version, variant), title);
                }
            }
            lines.forEach((line, title) -> System.out.println(title + " " + line));
        }
    }

    static String line(String name, short version, Variant variant) throws Exception {
        ObjectNode key = new Sample(name + "Key", 0, Variant.SET).root();
        ObjectNode value = new Sample(name + "Value", version, variant).root();
        String read = encode(name, key, value, version, version);
        short writtenVersion = version;
        switch (name) {
            // Like Kafka, Barnabas writes one version, except for offsets with an expiry.
            case "LegacyOffsetCommit", "OffsetCommit" -> {
                name = "OffsetCommit";
                writtenVersion = (short) (version == 1 ? 1 : 4);
            }
            case "GroupMetadata" -> writtenVersion = 3;
            // Obsolete: only its tombstone is written.
            case "ConsumerGroupPartitionMetadata" -> {
                return read + " " + read.split(" ")[0] + " null";
            }
            // Barnabas up to 0.3.0 omitted the tag for null. Kafka's coordinator never omits it.
            case "ConsumerGroupMemberMetadata" ->
                value.putIfAbsent("classicMemberMetadata", JSON.nullNode());
            case "ConsumerGroupCurrentMemberAssignment", "StreamsGroupCurrentMemberAssignment" ->
                normalizeEpochs(value);
            // Members of share groups are always stable.
            case "ShareGroupCurrentMemberAssignment" -> value.put("state", 0);
            default -> { }
        }
        String written = encode(name, key, value, version, writtenVersion);
        return written.equals(read) ? read : read + " " + written;
    }

    /** Assignment epochs default to the member epoch. Standby and warm-up tasks have none. */
    static void normalizeEpochs(ObjectNode value) {
        for (Map.Entry<String, JsonNode> field : value.properties()) {
            for (JsonNode element : field.getValue()) {
                ObjectNode owned = (ObjectNode) element;
                if (field.getKey().matches("(standby|warmup).*")) {
                    owned.remove("assignmentEpochs");
                } else if (!owned.hasNonNull("assignmentEpochs")) {
                    ArrayNode epochs = owned.putArray("assignmentEpochs");
                    owned.get("partitions").forEach(it -> epochs.add(value.get("memberEpoch")));
                }
            }
        }
    }

    static String encode(String name, JsonNode key, JsonNode value, short from, short to)
        throws Exception {
        ApiMessage keyMessage = message(name + "Key", key, (short) 0);
        ApiMessage valueMessage = message(name + "Value", value, from);
        return HexFormat.of().formatHex(MessageUtil.toCoordinatorTypePrefixedBytes(keyMessage))
            + " " + HexFormat.of().formatHex(MessageUtil.toVersionPrefixedBytes(to, valueMessage));
    }

    static ApiMessage message(String name, JsonNode json, short version) throws Exception {
        return (ApiMessage) Class.forName(generated + name + "JsonConverter")
            .getMethod("read", JsonNode.class, short.class).invoke(null, json, version);
    }

    /** Fills a schema with distinct, ascending values. */
    static class Sample {
        final JsonNode schema;
        final int version;
        final Variant variant;
        int last;

        Sample(String name, int version, Variant variant) throws Exception {
            String path = "common/message/" + name + ".json";
            this.schema = JSON.readTree(ClassLoader.getSystemResourceAsStream(path));
            this.version = version;
            this.variant = variant;
        }

        ObjectNode root() {
            return struct(schema);
        }

        ObjectNode struct(JsonNode definition) {
            ObjectNode struct = JSON.createObjectNode();
            for (JsonNode field : definition.get("fields")) {
                String versions = field.has("versions") ? "versions" : "taggedVersions";
                if (!applies(field, versions) || variant == Variant.DEFAULT && field.has("tag")) {
                    continue;
                }
                String name = field.get("name").asText();
                boolean isNull = variant == Variant.NULL && applies(field, "nullableVersions");
                Object value = isNull ? JSON.nullNode() : value(field, field.get("type").asText());
                name = Character.toLowerCase(name.charAt(0)) + name.substring(1);
                struct.set(name, JSON.valueToTree(value));
            }
            return struct;
        }

        Object value(JsonNode field, String type) {
            if (type.startsWith("[]")) {
                return List.of(value(field, type.substring(2)));
            }
            for (JsonNode common : schema.path("commonStructs")) {
                if (common.get("name").asText().equals(type)) {
                    return struct(common);
                }
            }
            return switch (type) {
                case "int8", "int16", "uint16", "int32", "int64" -> ++last;
                case "string" -> "s" + ++last;
                case "bytes" -> new byte[] {(byte) ++last};
                case "uuid" -> new Uuid(1, ++last).toString();
                default -> struct(field);
            };
        }

        boolean applies(JsonNode field, String range) {
            if (!field.has(range)) {
                return false;
            }
            String[] ends = field.get(range).asText().replace("+", "-32767").split("-");
            return Integer.parseInt(ends[0]) <= version
                && version <= Integer.parseInt(ends[ends.length - 1]);
        }
    }
}
