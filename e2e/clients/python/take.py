"""Prints a group's next values and commits them: take.py BOOTSTRAP_SERVERS GROUP TOPIC COUNT"""

import sys

from confluent_kafka import Consumer

TIMEOUT_S = 60


def main(servers: str, group: str, topic: str, count: str) -> None:
    consumer = Consumer(
        {"bootstrap.servers": servers, "group.id": group, "auto.offset.reset": "earliest"}
    )
    consumer.subscribe([topic])
    for taken in range(int(count)):
        message = consumer.poll(TIMEOUT_S)
        if message is None:
            sys.exit(f"timed out after {taken} of {count} records")
        if message.error():
            sys.exit(f"failed to consume: {message.error()}")
        print(message.value().decode())
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
