"""Audited.java for librdkafka: audited.py BOOTSTRAP_SERVERS TOPIC [PRODUCER_CONFIG=VALUE...].

Some records are large, so that segments roll and the broker syncs them directly.
"""

import itertools
import os
import signal
import sys
import threading
import time
from typing import NoReturn

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition

SEND_INTERVAL_S = 0.02
COMMIT_INTERVAL_S = 0.1
TIMEOUT_S = 60
LARGE_EVERY = 400
LARGE_BYTES = 400_000


def report(event: str, *numbers: int) -> None:
    # One write, so that the lines of two threads do not mix.
    os.write(sys.stdout.fileno(), f"{event} {' '.join(map(str, numbers))}\n".encode())


def fail(cause: object) -> NoReturn:
    print(cause, file=sys.stderr, flush=True)
    os._exit(1)


def report_record(event: str, message: Message) -> None:
    offset = message.offset()
    number = int(message.value().split(b" ", 1)[0])
    report(event, message.partition(), -1 if offset is None else offset, number)


def produce(config: dict[str, str], topic: str, stopping: threading.Event) -> None:
    def complete(error: KafkaError | None, message: Message) -> None:
        if error is not None:
            fail(f"failed to produce: {error}")
        report_record("acked", message)

    producer = Producer(config)
    partitions = len(producer.list_topics(topic, timeout=TIMEOUT_S).topics[topic].partitions)
    for number in itertools.count():
        if stopping.is_set():
            break
        value = f"{number} ".ljust(100 if number % LARGE_EVERY else LARGE_BYTES, "x")
        producer.produce(topic, value, partition=number % partitions, on_delivery=complete)
        time.sleep(SEND_INTERVAL_S)
        producer.poll(0)
    producer.flush()


def commit(consumer: Consumer, offsets: list[TopicPartition]) -> None:
    """Fetches the stored offsets first, because the commit would hide their loss."""
    try:
        for stored in consumer.committed(offsets, timeout=TIMEOUT_S):
            if stored.error is None:
                report("stored", stored.partition, stored.offset)
        for committed in consumer.commit(offsets=offsets, asynchronous=False):
            if committed.error is None:
                report("committed", committed.partition, committed.offset)
    except KafkaException as error:
        print(f"not committed: {error}", file=sys.stderr)


def consume(servers: str, topic: str) -> None:
    group = {"group.id": topic, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
    consumer = Consumer({"bootstrap.servers": servers, **group})
    consumer.subscribe([topic])
    while True:
        ends: dict[int, int] = {}
        for message in consumer.consume(1_000, COMMIT_INTERVAL_S):
            if (error := message.error()) is None:
                report_record("read", message)
                ends[message.partition()] = message.offset() + 1
            elif error.fatal():
                fail(f"failed to consume: {error}")
            else:
                print(f"not consumed: {error}", file=sys.stderr)
        if ends:
            commit(consumer, [TopicPartition(topic, *end) for end in ends.items()])


def main(servers: str, topic: str, *configs: str) -> None:
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    threading.excepthook = lambda raised: fail(repr(raised.exc_value))
    threading.Thread(target=consume, args=(servers, topic), daemon=True).start()
    overrides = dict(config.split("=", 1) for config in configs)
    produce({"bootstrap.servers": servers, **overrides}, topic, stopping)
    # The interpreter must not shut down under the consumer's thread.
    os._exit(0)


if __name__ == "__main__":
    main(*sys.argv[1:])
