import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.FileRecords;
import org.apache.kafka.common.record.internal.MemoryRecordsBuilder;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;

/**
 * Records of formats 0 and 1, as Apache Kafka wrote them before 0.11 and still reads them:
 * `write FILE` makes a segment of them and of format 2, with gaps as compaction leaves them, and
 * `read FILE` prints the records of a segment.
 */
public class MessageOracle {
    private static final long TIME = 1_400_000_000_000L;

    public static void main(String[] args) throws Exception {
        if (args[0].equals("write")) {
            write(Path.of(args[1]));
        }
        try (FileRecords file = FileRecords.open(new File(args[1]), false)) {
            for (RecordBatch batch : file.batches()) {
                for (Record record : batch) {
                    // Format 2 has no type for "no time".
                    boolean timed = record.timestamp() != RecordBatch.NO_TIMESTAMP;
                    System.out.println(record.offset() + " "
                        + (timed ? batch.timestampType() + " " + record.timestamp() : "untimed")
                        + " " + text(record.key()) + " " + text(record.value()));
                }
            }
        }
    }

    private static void write(Path path) throws IOException {
        ByteBuffer all = ByteBuffer.allocate(1 << 20);
        long offset = 0;
        for (byte magic = 0; magic <= 2; magic++) {
            for (TimestampType type : new TimestampType[] {
                TimestampType.CREATE_TIME, TimestampType.LOG_APPEND_TIME}) {
                if (magic == 0 && type == TimestampType.LOG_APPEND_TIME) {
                    continue;
                }
                for (String codec : new String[] {"none", "gzip", "snappy", "lz4"}) {
                    offset = append(all, magic, type, codec, offset);
                }
            }
        }
        Files.write(path, Arrays.copyOf(all.array(), all.position()));
    }

    private static long append(
        ByteBuffer all, byte magic, TimestampType type, String codec, long first) {
        long appended = type == TimestampType.LOG_APPEND_TIME ? TIME + first : -1;
        MemoryRecordsBuilder builder = MemoryRecords.builder(ByteBuffer.allocate(1 << 16), magic,
            Compression.of(codec).build(), type, first, appended, 3);
        long offset = first;
        for (int number = 0; number < 40; number++) {
            byte[] key = number % 5 == 1 ? null : ("key " + number).getBytes();
            byte[] value = number % 7 == 1 ? null : (codec + " of format " + magic).getBytes();
            long time = magic == 0 ? RecordBatch.NO_TIMESTAMP : TIME + 1_000 * number;
            builder.appendWithOffset(offset, time, key, value);
            offset += number % 9 == 4 ? 3 : 1;
        }
        all.put(builder.build().buffer());
        return offset;
    }

    private static String text(ByteBuffer bytes) {
        if (bytes == null) {
            return "null";
        }
        byte[] copy = new byte[bytes.remaining()];
        bytes.get(copy);
        return new String(copy);
    }
}
