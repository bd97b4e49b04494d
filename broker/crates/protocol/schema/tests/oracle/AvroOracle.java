import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

/** Reads a JSON array of [reference, reader, writer] texts and prints one JSON line for each. */
final class AvroOracle {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final GenericData DATA = new GenericData().setFastReaderEnabled(false);
    private static final int DAMAGED_RECORDS = 25;

    private AvroOracle() {}

    public static void main(String[] args) throws IOException {
        // Damaged lengths must fail instead of exhausting the heap.
        for (String kind : List.of("bytes", "string", "collectionItems")) {
            System.setProperty("org.apache.avro.limits." + kind + ".maxLength", "1000000");
        }
        Random seeds = new Random(0);
        for (JsonNode texts : JSON.readTree(System.in)) {
            ObjectNode result = JSON.createObjectNode();
            Schema reader = parse(texts.get(0), texts.get(1), result.putObject("reader"));
            Schema writer = parse(texts.get(0), texts.get(2), result.putObject("writer"));
            if (reader != null && writer != null) {
                result.put("compatible", isCompatible(reader, writer));
                addRecords(writer, seeds.nextLong(), result);
            }
            System.out.println(result);
        }
    }

    @SuppressWarnings("deprecation") // Confluent Schema Registry stores the text of this toString.
    private static Schema parse(JsonNode reference, JsonNode text, ObjectNode result) {
        try {
            Schema.Parser parser = new Schema.Parser(NameValidator.STRICT_VALIDATOR);
            Schema referenced = parser.parse(reference.asText());
            Schema schema = parser.parse(text.asText());
            result.put("canonical", schema.toString(List.of(referenced), false));
            result.put("resolved", schema.toString());
            return schema;
        } catch (AvroRuntimeException error) {
            result.put("error", error.toString());
            return null;
        }
    }

    private static boolean isCompatible(Schema reader, Schema writer) {
        return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType()
                == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE;
    }

    private static void addRecords(Schema schema, long seed, ObjectNode result) throws IOException {
        ByteArrayOutputStream binary = new ByteArrayOutputStream();
        ByteArrayOutputStream json = new ByteArrayOutputStream();
        EncoderFactory factory = EncoderFactory.get();
        for (Encoder out :
                List.of(factory.binaryEncoder(binary, null), factory.jsonEncoder(schema, json))) {
            write(schema, out, new Random(seed), 0);
            out.flush();
        }
        result.put("payload", binary.toByteArray());
        result.put("json", json.toString(StandardCharsets.UTF_8));
        GenericDatumReader<Object> reader = new GenericDatumReader<>(schema, schema, DATA);
        ArrayNode damaged = result.putArray("damaged");
        Random random = new Random(seed);
        for (int count = 0; count < DAMAGED_RECORDS; count++) {
            byte[] payload = damage(binary.toByteArray(), random);
            damaged.addArray().add(payload).add(isReadable(reader, payload));
        }
    }

    private static byte[] damage(byte[] payload, Random random) {
        if (payload.length == 0 || random.nextInt(5) == 0) {
            return Arrays.copyOf(payload, random.nextInt(payload.length + 3));
        }
        payload[random.nextInt(payload.length)] ^= (byte) (1 << random.nextInt(8));
        return payload;
    }

    private static boolean isReadable(GenericDatumReader<Object> reader, byte[] payload) {
        try {
            BinaryDecoder decoder = DecoderFactory.get().binaryDecoder(payload, null);
            reader.read(null, decoder);
            return decoder.isEnd();
        } catch (IOException | RuntimeException error) {
            return false;
        }
    }

    /** Writes a random value. The first branch of a union is never recursive. */
    private static void write(Schema schema, Encoder out, Random random, int depth)
            throws IOException {
        switch (schema.getType()) {
            case NULL -> out.writeNull();
            case BOOLEAN -> out.writeBoolean(random.nextBoolean());
            case INT -> out.writeInt(random.nextInt() >> random.nextInt(32));
            case LONG -> out.writeLong(random.nextLong() >> random.nextInt(64));
            case FLOAT -> out.writeFloat(random.nextInt(1000) / 8f);
            case DOUBLE -> out.writeDouble(random.nextGaussian());
            case BYTES -> out.writeBytes(bytes(random.nextInt(4), random));
            case FIXED -> out.writeFixed(bytes(schema.getFixedSize(), random));
            case STRING -> out.writeString("ab\"\n\u20ac".substring(0, random.nextInt(6)));
            case ENUM -> out.writeEnum(random.nextInt(schema.getEnumSymbols().size()));
            case UNION -> {
                int index = depth > 5 ? 0 : random.nextInt(schema.getTypes().size());
                out.writeIndex(index);
                write(schema.getTypes().get(index), out, random, depth + 1);
            }
            case RECORD -> {
                for (Schema.Field field : schema.getFields()) {
                    write(field.schema(), out, random, depth + 1);
                }
            }
            case ARRAY -> {
                out.writeArrayStart();
                writeItems(schema, out, random, depth + 1);
                out.writeArrayEnd();
            }
            case MAP -> {
                out.writeMapStart();
                writeItems(schema, out, random, depth + 1);
                out.writeMapEnd();
            }
        }
    }

    private static void writeItems(Schema schema, Encoder out, Random random, int depth)
            throws IOException {
        boolean isMap = schema.getType() == Schema.Type.MAP;
        int count = random.nextInt(3);
        out.setItemCount(count);
        for (int index = 0; index < count; index++) {
            out.startItem();
            if (isMap) {
                out.writeString("k" + index);
            }
            write(isMap ? schema.getValueType() : schema.getElementType(), out, random, depth);
        }
    }

    private static byte[] bytes(int length, Random random) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }
}
