"""Produces the JSON lines on stdin as Avro: encode.py BOOTSTRAP_SERVERS TOPIC SCHEMA_ID SCHEMA."""

import io
import json
import struct
import sys

from confluent_kafka import Producer
from fastavro import parse_schema, schemaless_writer


def main(servers: str, topic: str, schema_id: str, schema_text: str) -> None:
    schema = parse_schema(json.loads(schema_text))
    prefix = struct.pack(">bI", 0, int(schema_id))
    producer = Producer(
        {
            "bootstrap.servers": servers,
            "log_level": 2,
            "enable.idempotence": True,
            "queue.buffering.max.messages": 0,
        }
    )
    for line in sys.stdin:
        value = io.BytesIO()
        value.write(prefix)
        schemaless_writer(value, schema, json.loads(line))
        producer.produce(topic, value.getvalue())
    producer.flush()


if __name__ == "__main__":
    main(*sys.argv[1:])
