"""Sends one 1 KiB record at a time with librdkafka: latency.py BOOTSTRAP_SERVERS TOPIC.

Prints "ready" once connected. When standard input closes, prints the p99 latency in milliseconds.
"""

import math
import os
import select
import sys
import time

from confluent_kafka import KafkaError, Producer

PAUSE_S = 0.005
VALUE = os.urandom(1024)


def send(producer: Producer, topic: str) -> float:
    """Returns the seconds until the record is acknowledged."""
    results: list[KafkaError | None] = []
    started_at = time.perf_counter()
    producer.produce(topic, VALUE, partition=0, on_delivery=lambda error, _: results.append(error))
    while not results:
        producer.poll(1)
    if results[0] is not None:
        sys.exit(f"failed to produce: {results[0]}")
    return time.perf_counter() - started_at


def main(servers: str, topic: str) -> None:
    producer = Producer(
        {"bootstrap.servers": servers, "acks": "all", "linger.ms": 0, "message.timeout.ms": 20_000}
    )
    send(producer, topic)
    print("ready", flush=True)
    latencies = [send(producer, topic)]
    while not select.select([sys.stdin], [], [], PAUSE_S)[0]:
        latencies.append(send(producer, topic))
    print(1e3 * sorted(latencies)[math.ceil(0.99 * len(latencies)) - 1])


if __name__ == "__main__":
    main(*sys.argv[1:])
