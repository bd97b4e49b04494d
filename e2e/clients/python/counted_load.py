"""Feeds and checks examples/kafka-streams: counted_load.py PRODUCER_CONFIG CONSUMER_CONFIG.

Each line on stdin waits until every order is counted, and prints the latencies of the sends since
the previous one. A failed send or a wrong count ends the program.
"""

import itertools
import json
import select
import sys
import time
from collections import Counter
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, KafkaError, Message, Producer

ITEMS = [b"item-%d" % number for number in range(12)]
PAUSE_S = 0.05
TIMEOUT_S = 300


def read_config(path: str) -> dict[str, Any]:
    lines = Path(path).read_text().splitlines()
    return {"log_level": 2, **dict(line.split("=", 1) for line in lines)}


class Counts:
    """Follows the committed counts as a member of a group."""

    def __init__(self, config: dict[str, Any]) -> None:
        self.consumer = Consumer(config | {"group.id": "clerk", "auto.offset.reset": "earliest"})
        self.consumer.subscribe(["order-counts"])
        self.totals: Counter[bytes] = Counter()
        self.offsets: dict[int, int] = {}

    def poll(self, timeout: float) -> None:
        for message in self.consumer.consume(1000, timeout):
            if error := message.error():
                sys.exit(f"failed to consume: {error}")
            # A rebalance repeats the records after the last committed offset.
            if message.offset() <= self.offsets.get(message.partition(), -1):
                continue
            self.offsets[message.partition()] = message.offset()
            item = message.key()
            self.totals[item] += 1
            if int(message.value()) != self.totals[item]:
                sys.exit(f"{item!r} has the count {message.value()!r}, not {self.totals[item]}")


def main(producer_config: str, consumer_config: str) -> None:
    producer = Producer(read_config(producer_config) | {"enable.idempotence": True})
    counts = Counts(read_config(consumer_config))
    ordered: Counter[bytes] = Counter()
    micros: list[int] = []

    def complete(error: KafkaError | None, message: Message) -> None:
        if error is not None:
            sys.exit(f"failed to produce: {error}")
        micros.append(round(1e6 * message.latency()))
        ordered[message.value()] += 1

    for item in itertools.cycle(ITEMS):
        producer.produce("orders", item, key=item, on_delivery=complete)
        producer.poll(0)
        counts.poll(0)
        if not select.select([sys.stdin], [], [], PAUSE_S)[0]:
            continue
        if not sys.stdin.readline():
            return
        producer.flush()
        deadline = time.monotonic() + TIMEOUT_S
        while counts.totals != ordered:
            if time.monotonic() > deadline:
                sys.exit(f"counted {counts.totals}, but ordered {ordered}")
            counts.poll(PAUSE_S)
        micros.sort()
        p99 = micros[len(micros) * 99 // 100]
        report = {"acked": len(micros), "p99_micros": p99, "longest_micros": micros[-1]}
        print(json.dumps(report), flush=True)
        micros.clear()


if __name__ == "__main__":
    main(*sys.argv[1:])
