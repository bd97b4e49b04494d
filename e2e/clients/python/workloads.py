"""Applications on librdkafka: workloads.py CONFIG_FILE TOPIC WORKLOAD [NUMBER...].

WORKLOAD is ship, replay or poll. The first two print the line "progress" while they work. All
print "throttled" when a broker throttles them. Any other line is an error.
"""

import itertools
import os
import sys
import time
from pathlib import Path
from typing import Any

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    Message,
    Producer,
    ThrottleEvent,
    TopicPartition,
)

RECORD = os.urandom(1000)
# Two full requests per producer. The default of 100,000 records would only cost memory.
BACKLOG = 2000
TIMEOUT_S = 60
CONSUMER = {"enable.auto.commit": False, "enable.partition.eof": True}

Config = dict[str, Any]


def ship(config: Config, topic: str, count: int, rate: int, total: int = sys.maxsize) -> None:
    """Sends `total` records with `count` producers, at up to `rate` records per second."""
    producers = [Producer(config) for _ in range(count)]
    turns = itertools.cycle(producers)
    started_at, sent, acked, reported = time.monotonic(), 0, 0, 0

    def complete(error: KafkaError | None, _: Message) -> None:
        nonlocal acked
        if error is not None:
            # An exception cannot leave a callback.
            print(f"failed to produce: {error}", flush=True)
            os._exit(1)
        acked += 1

    while acked < total:
        due = min(total, int(rate * (time.monotonic() - started_at)))
        while sent < due and len(producer := next(turns)) < BACKLOG:
            producer.produce(topic, RECORD, on_delivery=complete)
            sent += 1
        for producer in producers:
            producer.poll(0)
        if acked >= reported + rate:
            reported = acked
            print("progress")
        time.sleep(0.02)


def replay(config: Config, topic: str) -> None:
    """Reads the topic from its start to its end, again and again."""
    consumer = Consumer(config | CONSUMER | {"group.id": topic})
    partitions = consumer.list_topics(topic, TIMEOUT_S).topics[topic].partitions
    while True:
        start = [TopicPartition(topic, number, OFFSET_BEGINNING) for number in partitions]
        consumer.assign(start)
        unfinished = set(partitions)
        while unfinished:
            message = consumer.poll(TIMEOUT_S)
            if message is None:
                sys.exit(f"timed out reading the partitions {unfinished}")
            if error := message.error():
                if error.code() != KafkaError._PARTITION_EOF:
                    sys.exit(f"failed to consume: {error}")
                unfinished.discard(message.partition())
        print("progress")
        time.sleep(1)


def poll(config: Config, topic: str) -> None:
    """Requests a partition's offsets without a pause, like a faulty lag monitor."""
    consumer = Consumer(config | CONSUMER | {"group.id": topic})
    while True:
        consumer.get_watermark_offsets(TopicPartition(topic, 0), TIMEOUT_S)
        consumer.poll(0)


def report_throttle(event: ThrottleEvent) -> None:
    if event.throttle_time > 0:
        print("throttled")


def main(path: str, topic: str, workload: str, *numbers: str) -> None:
    config: Config = dict(line.split("=", 1) for line in Path(path).read_text().splitlines())
    config |= {"log_level": 4, "error_cb": print, "throttle_cb": report_throttle}
    {"ship": ship, "replay": replay, "poll": poll}[workload](config, topic, *map(int, numbers))


if __name__ == "__main__":
    main(*sys.argv[1:])
