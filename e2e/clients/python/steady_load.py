"""Produces to all partitions with librdkafka's defaults: steady_load.py BOOTSTRAP_SERVERS TOPIC.

Each line on stdin prints the latencies since the previous one, like SteadyLoad.java. A failed send
ends the program. Further arguments are producer configs, as KEY=VALUE.
"""

import json
import select
import sys
import time

from confluent_kafka import KafkaError, Message, Producer

PAUSE_S = 0.02


def main(servers: str, topic: str, *configs: str) -> None:
    overrides = dict(config.split("=", 1) for config in configs)
    producer = Producer({"bootstrap.servers": servers, "log_level": 2, **overrides})
    created_at = time.monotonic()
    partitions = producer.list_topics(topic, timeout=60).topics[topic].partitions
    micros: list[int] = []

    def complete(error: KafkaError | None, message: Message) -> None:
        if error is not None:
            sys.exit(f"failed to produce: {error}")
        micros.append(round(1e6 * message.latency()))

    while True:
        for partition in partitions:
            producer.produce(topic, b"record", partition=partition, on_delivery=complete)
        has_command = select.select([sys.stdin], [], [], PAUSE_S)[0]
        producer.poll(0)
        if has_command:
            if not sys.stdin.readline():
                return
            producer.flush()
            micros.sort()
            p99 = micros[len(micros) * 99 // 100]
            report = {"acked": len(micros), "p99_micros": p99, "longest_micros": micros[-1]}
            report["age_micros"] = round(1e6 * (time.monotonic() - created_at))
            print(json.dumps(report), flush=True)
            micros.clear()


if __name__ == "__main__":
    main(*sys.argv[1:])
