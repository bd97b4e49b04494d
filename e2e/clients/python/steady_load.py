"""Produces to all partitions with librdkafka's defaults: steady_load.py BOOTSTRAP_SERVERS TOPIC.

Each line on stdin prints the latencies since the previous one, like SteadyLoad.java. A failed send
ends the program. At the end of stdin, the records are read back and the totals are printed. Further
arguments are producer configs, as KEY=VALUE.
"""

import json
import select
import sys
import time
import uuid
from collections import Counter
from collections.abc import Collection

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition

PAUSE_S = 0.02
READ_TIMEOUT_S = 60


def verify(servers: str, topic: str, partitions: Collection[int], acked: list[bytes]) -> None:
    consumer = Consumer(
        {
            "bootstrap.servers": servers,
            "log_level": 2,
            "group.id": "unused",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
        }
    )
    consumer.assign([TopicPartition(topic, number, 0) for number in partitions])
    read: Counter[bytes] = Counter()
    unfinished = set(partitions)
    while unfinished:
        message = consumer.poll(READ_TIMEOUT_S)
        if message is None:
            sys.exit(f"timed out reading the partitions {unfinished}")
        elif (error := message.error()) is None:
            read[message.value()] += 1
        elif error.code() == KafkaError._PARTITION_EOF:
            unfinished.discard(message.partition())
        else:
            sys.exit(f"failed to consume: {error}")
    lost = sum(read[value] == 0 for value in acked)
    duplicated = sum(read[value] > 1 for value in acked)
    totals = {"acked": len(acked), "failed": 0, "lost": lost, "duplicated": duplicated}
    print(json.dumps(totals), flush=True)


def main(servers: str, topic: str, *configs: str) -> None:
    overrides = dict(config.split("=", 1) for config in configs)
    producer = Producer({"bootstrap.servers": servers, "log_level": 2, **overrides})
    created_at = time.monotonic()
    partitions = producer.list_topics(topic, timeout=60).topics[topic].partitions
    micros: list[int] = []
    acked: list[bytes] = []

    def complete(error: KafkaError | None, message: Message) -> None:
        if error is not None:
            sys.exit(f"failed to produce: {error}")
        micros.append(round(1e6 * message.latency()))
        acked.append(message.value())

    while True:
        for partition in partitions:
            producer.produce(topic, uuid.uuid4().bytes, partition=partition, on_delivery=complete)
        has_command = select.select([sys.stdin], [], [], PAUSE_S)[0]
        producer.poll(0)
        if has_command:
            producer.flush()
            if not sys.stdin.readline():
                verify(servers, topic, partitions, acked)
                return
            micros.sort()
            p99 = micros[len(micros) * 99 // 100]
            report = {"acked": len(micros), "p99_micros": p99, "longest_micros": micros[-1]}
            report["age_micros"] = round(1e6 * (time.monotonic() - created_at))
            print(json.dumps(report), flush=True)
            micros.clear()


if __name__ == "__main__":
    main(*sys.argv[1:])
