"""Sends a record to the topic orders every second, and prints the records of that topic."""

import os
import signal
import sys
from pathlib import Path

from confluent_kafka import Consumer, Producer

SECRET = Path(os.environ["KAFKA_SECRET_DIR"])
KEYS = [
    "bootstrap.servers",
    "security.protocol",
    "sasl.mechanisms",
    "sasl.username",
    "sasl.password",
    "ssl.ca.pem",
]


def read_settings() -> dict[str, str]:
    return {key: (SECRET / key).read_text() for key in KEYS}


def run_until_secret_changes() -> None:
    settings = read_settings()
    producer = Producer({**settings, "enable.idempotence": True})
    group = {"group.id": os.environ["KAFKA_GROUP"], "auto.offset.reset": "earliest"}
    consumer = Consumer({**settings, **group})
    consumer.subscribe(["orders"])
    try:
        while read_settings() == settings:
            work(producer, consumer)
    finally:
        producer.flush()
        consumer.close()


def work(producer: Producer, consumer: Consumer) -> None:
    producer.produce("orders", b"hello from Python", on_delivery=report_failure)
    producer.poll(0)
    for record in consumer.consume(num_messages=100, timeout=1):
        if record.error():
            print("cannot consume:", record.error(), file=sys.stderr)
        else:
            print("received", (record.value() or b"").decode(errors="replace"), flush=True)


def report_failure(error: object, _record: object) -> None:
    if error:
        print("cannot produce:", error, file=sys.stderr)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    while True:
        run_until_secret_changes()
