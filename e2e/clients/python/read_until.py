"""Prints offsets and values with kafka-python: read_until.py BOOTSTRAP_SERVERS TOPIC LAST_VALUE"""

import sys

from kafka import KafkaConsumer

TIMEOUT_MS = 120_000


def main(servers: str, topic: str, last: str) -> None:
    consumer = KafkaConsumer(
        topic,
        bootstrap_servers=servers,
        auto_offset_reset="earliest",
        consumer_timeout_ms=TIMEOUT_MS,
    )
    for record in consumer:
        value = record.value.decode(errors="replace")
        print(record.offset, value)
        if value == last:
            return
    sys.exit(f"timed out before the value {last}")


if __name__ == "__main__":
    main(*sys.argv[1:])
