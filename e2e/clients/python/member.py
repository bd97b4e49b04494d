"""The only member of a KIP-848 group: member.py BOOTSTRAP_SERVERS GROUP TOPIC...

Commits what it reads. Exits if it loses its assignment, or an offset is skipped or repeated.
"""

import sys
from collections import Counter

from confluent_kafka import Consumer


def main(servers: str, group: str, *topics: str) -> None:
    consumer = Consumer(
        {
            "bootstrap.servers": servers,
            "group.id": group,
            "group.protocol": "consumer",
            "auto.offset.reset": "earliest",
            "auto.commit.interval.ms": 200,
            "reconnect.backoff.max.ms": 500,
            "log_level": 2,
        }
    )
    revoked = []
    consumer.subscribe(list(topics), on_revoke=lambda _, partitions: revoked.extend(partitions))
    positions: Counter[tuple[str, int]] = Counter()
    while not revoked:
        message = consumer.poll(0.5)
        if message is None:
            continue
        if message.error():
            sys.exit(f"failed to consume: {message.error()}")
        partition = message.topic(), message.partition()
        if message.offset() != positions[partition]:
            sys.exit(f"{partition}: read offset {message.offset()}, not {positions[partition]}")
        positions[partition] += 1
    sys.exit(f"the member lost {revoked}")


if __name__ == "__main__":
    main(*sys.argv[1:])
