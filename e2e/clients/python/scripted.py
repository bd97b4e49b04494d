"""The `read` command of Scripted.java for librdkafka: scripted.py BOOTSTRAP_SERVERS"""

import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

TIMEOUT_S = 120


def text(field: bytes | None) -> str:
    return "null" if field is None else field.decode("ascii", "backslashreplace")


def read(servers: str, topic: str, last: int) -> None:
    consumer = Consumer(
        {"bootstrap.servers": servers, "group.id": "scripted", "enable.auto.commit": False}
    )
    # Without a known leader, the first offset query backs off.
    consumer.list_topics(topic, timeout=TIMEOUT_S)
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    offset = -1
    while offset < last:
        message = consumer.poll(TIMEOUT_S)
        if message is None:
            sys.exit(f"no record after offset {offset}")
        if message.error():
            sys.exit(f"failed to consume after offset {offset}: {message.error()}")
        offset = message.offset() or 0
        print(f"{offset} {text(message.key())}={text(message.value())}")
    print(".", flush=True)
    consumer.close()


def main(servers: str) -> None:
    for line in sys.stdin:
        _, topic, last = line.split()
        read(servers, topic, int(last))


if __name__ == "__main__":
    main(*sys.argv[1:])
