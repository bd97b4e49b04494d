import com.squareup.wire.schema.Location;
import com.squareup.wire.schema.internal.parser.MessageElement;
import com.squareup.wire.schema.internal.parser.ProtoFileElement;
import com.squareup.wire.schema.internal.parser.ProtoParser;
import com.squareup.wire.schema.internal.parser.TypeElement;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Reads NUL-terminated .proto files and prints each as Confluent Schema Registry stores it.
 *
 * <p>Wire parses the files and prints their members. Confluent drops comments and groups the
 * members of files and messages by kind, which this class does too.
 */
public final class WireOracle {
    public static void main(String[] arguments) throws IOException {
        String input = new String(System.in.readAllBytes(), StandardCharsets.UTF_8);
        for (String source : input.split("\0")) {
            String text = file(ProtoParser.Companion.parse(Location.get(""), source));
            text = text.replaceAll("(?m)^ *//.*\n", "") + "\0";
            System.out.write(text.getBytes(StandardCharsets.UTF_8));
        }
        System.out.flush();
    }

    private static String file(ProtoFileElement file) {
        List<String> lines = file.toSchema().lines().toList();
        String header = each(lines, line -> line.matches("(syntax|package) .*") ? line + "\n" : "");
        return header + sections(0,
            each(lines, line -> line.startsWith("import ") ? line + "\n" : ""),
            each(file.getOptions(), it -> it.toSchemaDeclaration()),
            types(file.getTypes()),
            each(file.getExtendDeclarations(), it -> it.toSchema()),
            each(file.getServices(), it -> it.toSchema()));
    }

    private static String types(List<TypeElement> types) {
        return each(types, it -> it instanceof MessageElement message ? message(message) : "")
            + each(types, it -> it instanceof MessageElement ? "" : it.toSchema());
    }

    private static String message(MessageElement message) {
        String body = sections(2,
            each(message.getReserveds(), it -> it.toSchema()),
            each(message.getOptions(), it -> it.toSchemaDeclaration()),
            each(message.getFields(), it -> it.toSchema()),
            each(message.getOneOfs(), it -> it.toSchema()),
            each(message.getGroups(), it -> it.toSchema()),
            each(message.getExtensions(), it -> it.toSchema()),
            each(message.getExtendDeclarations(), it -> it.toSchema()),
            types(message.getNestedTypes()));
        return "message " + message.getName() + " {" + body + "}\n";
    }

    private static String sections(int indent, String... sections) {
        return each(List.of(sections), it -> it.isEmpty() ? "" : "\n" + it.indent(indent));
    }

    private static <T> String each(List<T> items, Function<T, String> print) {
        return items.stream().map(print).collect(Collectors.joining());
    }
}
