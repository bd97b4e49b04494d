"""librdkafka clients that run through the failure of a broker, for e2e/src/client_failover.rs.

usage: failover.py SETTINGS TOPIC

Prints "ready". After a line of input it waits for most producers and plain consumers to reach
all partitions, and prints their waits. After the end of the input it checks the records.
"""

import json
import math
import select
import sys
import threading
import time
from collections import defaultdict
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

PARTITIONS = range(3)
# Longer than the test, so that only the brokers can end a wait.
TIMEOUT_MS = 300_000
# Long enough for every survivor to have its turn.
QUIET_SECONDS = 3
settings = dict(line.split("=", 1) for line in Path(sys.argv[1]).read_text().splitlines())
topic, problems = sys.argv[2], []


def config(name, **more):
    def on_error(error):
        if error.code() == KafkaError._ALL_BROKERS_DOWN or error.fatal():
            problems.append(f"{name}: {error}")

    more = {key.replace("_", "."): value for key, value in more.items()}
    common = {"client.id": name, "error_cb": on_error, "socket.timeout.ms": TIMEOUT_MS}
    return {**settings, **common, "log_level": 0, **more}


class Writer:
    """Numbers the records of each partition."""

    def __init__(self, name, partitions=PARTITIONS, **more):
        self.name, self.partitions, self.sent, self.longest = name, partitions, 0, 0
        self.acknowledged = dict.fromkeys(partitions, 0)
        self.producer = Producer(config(name, request_timeout_ms=TIMEOUT_MS, **more))

    def delivered(self, error, message):
        if error:
            problems.append(f"{self.name}: {error}")
        self.acknowledged[message.partition()] += 1
        self.longest = max(self.longest, message.latency() or 0)

    def step(self):
        for partition in self.partitions:
            value = f"{self.name} {self.sent}"
            self.producer.produce(topic, value, partition=partition, on_delivery=self.delivered)
        self.sent += 1
        self.producer.poll(0)


class PausingWriter(Writer):
    """Sends nothing from some time after the failure until the broker is back."""

    def __init__(self, name, seconds):
        super().__init__(name)
        self.seconds, self.paused_at = seconds, math.inf

    def step(self):
        if time.monotonic() < self.paused_at:
            super().step()
        self.producer.poll(0)


class Reader:
    def __init__(self, name, **more):
        self.name, self.numbers = name, defaultdict(list)
        self.consumer = Consumer(
            config(name, group_id=f"{name}-{topic}", auto_offset_reset="earliest", **more)
        )

    def step(self):
        for message in self.consumer.consume(1000, 0):
            if not message.error():
                writer, number = message.value().decode().split()
                self.numbers[writer, message.partition()].append(int(number))

    def has(self, name, count, partitions=PARTITIONS):
        return all(len(set(self.numbers[name, it])) >= count for it in partitions)


class Transactions(threading.Thread):
    """Commits one record per partition, and repeats an aborted transaction."""

    def __init__(self):
        super().__init__(daemon=True)
        self.committed, self.is_stopped = 0, False

    def run(self):
        more = {"transactional_id": topic, "transaction_timeout_ms": TIMEOUT_MS + 1000}
        producer = Producer(config("transactional", **more))
        producer.init_transactions()
        while not self.is_stopped:
            producer.begin_transaction()
            for partition in PARTITIONS:
                producer.produce(topic, f"transactional {self.committed}", partition=partition)
            try:
                producer.commit_transaction()
                self.committed += 1
            except KafkaException as error:
                if not error.args[0].txn_requires_abort():
                    problems.append(f"transactional: {error}")
                    return
                producer.abort_transaction()
            time.sleep(0.05)


# A few clients refresh their metadata only through the silent broker, so there are three of each.
groups = {
    "idempotent": [Writer(f"idempotent-{it}", enable_idempotence=True) for it in range(3)],
    "default": [Writer(f"default-{it}") for it in range(3)],
}
# Around the fencing of a silent broker. They must not be left without connections.
pausing = [PausingWriter(f"pausing-{it}", it) for it in (0, 2, 2.5, 3)]
writers = [
    *pausing,
    *groups["idempotent"],
    *groups["default"],
    # These have too few connections to the survivors to be helped, but must not be harmed.
    *(Writer(f"only-{it}", [it], enable_idempotence=True) for it in PARTITIONS),
    *(Writer(f"without-{it}", set(PARTITIONS) - {it}) for it in PARTITIONS),
]
unacknowledged, transactions = Writer("unacknowledged", acks=0), Transactions()
readers = [Reader(f"assigned-{it}", isolation_level="read_uncommitted") for it in range(3)]
for reader in readers:
    reader.consumer.assign([TopicPartition(topic, it, 0) for it in PARTITIONS])
members = [Reader(it, group_protocol=it) for it in ("classic", "consumer")]
for member in members:
    member.consumer.subscribe([topic])


def run_until(condition, is_writing=True):
    while not condition():
        for client in [*writers, unacknowledged] * is_writing + readers + members:
            client.step()
        if problems:
            sys.exit("\n".join(problems))
        time.sleep(0.02)


def has_input():
    return select.select([sys.stdin], [], [], 0)[0]


def is_acknowledged(writer, count):
    return min(writer.acknowledged.values()) >= count


transactions.start()
run_until(lambda: all(it.has("transactional", 1) for it in members))
run_until(lambda: all(is_acknowledged(it, it.sent - 2) for it in writers))
for writer in writers:
    writer.longest = 0
print("ready", flush=True)
run_until(has_input)
sys.stdin.readline()
count, failed_at = writers[0].sent + 1, time.monotonic()
for writer in pausing:
    writer.paused_at = failed_at + writer.seconds
names = [it.name for it in groups["idempotent"]]
run_until(lambda: sum(any(it.has(name, count) for name in names) for it in readers) >= 2)
waits = {"consumer": time.monotonic() - failed_at}
run_until(lambda: all(sum(is_acknowledged(it, count) for it in g) >= 2 for g in groups.values()))
quiet_at = time.monotonic() + QUIET_SECONDS
run_until(lambda: time.monotonic() > quiet_at)
waits |= {it.name: it.longest for g in groups.values() for it in g if is_acknowledged(it, count)}
print(json.dumps({name: round(wait, 2) for name, wait in waits.items()}), flush=True)

run_until(has_input)
transactions.is_stopped = True
run_until(lambda: not transactions.is_alive())
for writer in writers:
    writer.producer.flush()
expected = [(it.name, it.sent, it.partitions) for it in writers]
expected.append(("transactional", transactions.committed, PARTITIONS))
run_until(lambda: all(it.has(*each) for it in readers + members for each in expected), False)
for name, count, partitions in expected:
    for partition in partitions:
        stored = readers[0].numbers[name, partition]
        if name.startswith(("idempotent", "only")) and stored != list(range(count)):
            sys.exit(f"{name}: partition {partition} does not have each record once and in order")
