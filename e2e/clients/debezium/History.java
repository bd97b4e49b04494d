import io.debezium.config.Configuration;
import io.debezium.relational.history.HistoryRecord;
import io.debezium.relational.history.SchemaHistoryListener;
import io.debezium.storage.kafka.history.KafkaSchemaHistory;
import java.util.Map;

/**
 * Appends statements to Debezium's schema history or, without any, recovers and prints it.
 *
 * <p>Usage: History BOOTSTRAP_SERVERS TOPIC [STATEMENT...]
 */
public final class History extends KafkaSchemaHistory {
  public static void main(String[] arguments) throws InterruptedException {
    Configuration config =
        Configuration.create()
            .with(BOOTSTRAP_SERVERS, arguments[0])
            .with(TOPIC, arguments[1])
            .with(NAME, "history")
            .build();
    History history = new History();
    history.configure(config, null, SchemaHistoryListener.NOOP, true);
    history.start();
    try {
      for (int at = 2; at < arguments.length; at++) {
        history.record(Map.of("server", "shop"), Map.of("position", at), "shop", arguments[at]);
      }
      if (arguments.length == 2) {
        history.recoverRecords(History::print);
      }
    } finally {
      history.stop();
    }
  }

  private static void print(HistoryRecord record) {
    System.out.println(record.document().getString(HistoryRecord.Fields.DDL_STATEMENTS));
  }
}
