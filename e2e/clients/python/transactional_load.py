"""Produces in transactions: transactional_load.py CONFIG_FILE TOPIC.

The Nth committed transaction writes N, from 0, to every partition. Others are aborted in between.
The topic's name is also the transactional id.

Each line on stdin prints the commits since the previous one, like steady_load.py. If the CA file
has changed, the producer restarts first.
"""

import itertools
import json
import select
import sys
import time
from pathlib import Path

from confluent_kafka import KafkaError, KafkaException, Producer

PAUSE_S = 0.1
TIMEOUT_S = 120
ABORT_EVERY = 5


def start(config: dict[str, str], topic: str) -> Producer:
    settings = {
        "transactional.id": topic,
        "transaction.timeout.ms": 1000 * TIMEOUT_S,
        # A deleted pod may not close its connections.
        "socket.timeout.ms": 10_000,
        "topic.metadata.refresh.interval.ms": 5000,
        "log_level": 2,
    }
    producer = Producer({**config, **settings})
    producer.init_transactions(TIMEOUT_S)
    return producer


def transact(producer: Producer, topic: str, partitions: list[int], number: int | None) -> bool:
    """Returns whether the transaction was committed. It is aborted if `number` is None."""
    producer.begin_transaction()
    try:
        for partition in partitions:
            value = "aborted" if number is None else str(number)
            producer.produce(topic, value, partition=partition)
        if number is not None:
            producer.commit_transaction(TIMEOUT_S)
            return True
        producer.flush(TIMEOUT_S)
    except KafkaException as exception:
        error = exception.args[0]
        if not error.txn_requires_abort() and error.code() != KafkaError._STATE:
            raise
        print(f"aborting a transaction: {error}", file=sys.stderr)
    producer.abort_transaction(TIMEOUT_S)
    return False


def main(config_file: str, topic: str) -> None:
    config = dict(line.split("=", 1) for line in Path(config_file).read_text().splitlines())
    ca_file = Path(config["ssl.ca.location"])
    trusted, producer = ca_file.read_text(), start(config, topic)
    partitions = list(producer.list_topics(topic, timeout=TIMEOUT_S).topics[topic].partitions)
    micros: list[int] = []
    for number in itertools.count():
        started_at = time.monotonic()
        if number % ABORT_EVERY == 0:
            transact(producer, topic, partitions, None)
        while not transact(producer, topic, partitions, number):
            if time.monotonic() - started_at > TIMEOUT_S:
                sys.exit(f"failed to commit transaction {number}")
            time.sleep(1)
        micros.append(round(1e6 * (time.monotonic() - started_at)))
        if select.select([sys.stdin], [], [], PAUSE_S)[0]:
            if not sys.stdin.readline():
                return
            if ca_file.read_text() != trusted:
                trusted, producer = ca_file.read_text(), start(config, topic)
            micros.sort()
            p99 = micros[len(micros) * 99 // 100]
            report = {"acked": len(micros), "p99_micros": p99, "longest_micros": micros[-1]}
            print(json.dumps(report), flush=True)
            micros.clear()


if __name__ == "__main__":
    main(*sys.argv[1:])
