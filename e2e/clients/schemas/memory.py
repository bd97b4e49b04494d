"""Runs producers of large validated records, REST clients and many schemas at the same time.

Arguments: the bootstrap address, the ports of the registry and the proxy, and the broker's PID.
"""

import http.client
import json
import random
import re
import struct
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

BOOTSTRAP = sys.argv[1]
REGISTRY, PROXY, PID = map(int, sys.argv[2:])
CLIENTS = 100
RECORDS_PER_PRODUCER = 2
SCHEMAS = 4000
PATTERNS = 200
PARTITIONS = 10
CODECS = ["none", "zstd", "none", "lz4", "none", "gzip", "none", "snappy"]
MEDIA_TYPE = "application/vnd.kafka.jsonschema.v2+json"
# 712 KB of small objects, which grow most when they are parsed.
LARGE = json.dumps([{"v": n % 100} for n in range(80_000)], separators=(",", ":")).encode()
ITEMS = {"type": "array", "items": {"type": "object", "properties": {"v": {"type": "integer"}}}}

retries = Counter()


def peak_mib():
    """Fails once the broker has exited, which ends all retries."""
    found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{PID}/status").read_text())
    assert found, "the broker has exited"
    return int(found[1]) >> 10


def back_off(cause):
    peak_mib()
    retries[cause] += 1
    time.sleep(random.uniform(0.5, 1.5))


def call(port, path, body=None, media_type=MEDIA_TYPE):
    """Returns the response body. Retries temporary failures."""
    headers = {"Content-Type": media_type, "Accept": media_type}
    while True:
        connection = http.client.HTTPConnection("127.0.0.1", port)
        try:
            connection.request("POST" if body else "GET", path, body, headers)
            response = connection.getresponse()
            data = response.read()
        except ConnectionError:
            back_off("connection")
            continue
        finally:
            connection.close()
        if response.status == 200:
            return data
        is_temporary = response.status == 503 or json.loads(data)["error_code"] == 50003
        assert is_temporary or (port == REGISTRY and response.status == 500), (path, data)
        back_off(response.status)


def register(subject, schema):
    body = json.dumps({"schemaType": "JSON", "schema": json.dumps(schema)})
    response = call(REGISTRY, f"/subjects/{subject}/versions", body, "application/json")
    return json.loads(response)["id"]


def frame(schema_id, payload):
    return struct.pack(">bi", 0, schema_id) + payload


def small_record(number):
    name = {"type": "string"}
    if number % (SCHEMAS // PATTERNS) == 0:
        name["pattern"] = rf"^[\p{{L}} .'-]{{1,40}}(#{number})?$"
    properties = dict.fromkeys(["first", "last", "street", "city"], name)
    schema = {"title": f"Customer{number}", "type": "object", "properties": properties}
    payload = json.dumps(dict.fromkeys(properties, "Zoë")).encode()
    return frame(register(schema["title"], schema), payload)


def produce(topic, partition, values, codec="none", start=None):
    config = {
        "bootstrap.servers": BOOTSTRAP,
        "compression.type": codec,
        "enable.idempotence": True,
        "message.timeout.ms": 0,
        # A batch may use 100 schemas.
        "batch.num.messages": 50,
        "log_level": 0,
    }
    producer, results = Producer(config), []
    if start:
        start.wait()
    for value in values:
        producer.produce(topic, value, None, partition, lambda error, _: results.append(error))
    while producer.flush(1):
        peak_mib()
    assert results == [None] * len(values), set(map(str, results))


def round_trip(partition, body, start):
    path = f"/topics/large/partitions/{partition}"
    start.wait()
    while (result := json.loads(call(PROXY, path, body))["offsets"][0])["error_code"]:
        assert result["error_code"] == 50003, result
        back_off("record")
    while (page := call(PROXY, f"{path}/records?count=1&offset={result['offset']}")) == b"[]":
        back_off("empty")
    assert LARGE in page, page[:200]


def main():
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP, "log_level": 0})
    validated = {"value.schema.validation": "payload"}
    by_record = {**validated, "value.subject.name.strategy": "RecordNameStrategy"}
    schema_id = register("large-value", ITEMS)
    for name, config in [("large", validated), ("small", by_record)]:
        admin.create_topics([NewTopic(name, PARTITIONS, 1, config=config)])[name].result()
    with ThreadPoolExecutor(4) as pool:
        small = list(pool.map(small_record, range(SCHEMAS)))
    produce("small", 0, small)
    print(f"peak RSS with {SCHEMAS} schemas in use: {peak_mib()} MiB", flush=True)

    values = [frame(schema_id, LARGE)] * RECORDS_PER_PRODUCER
    body = b'{"value_schema_id":%d,"records":[{"value":%s}]}' % (schema_id, LARGE)
    start = threading.Barrier(2 * CLIENTS + 1)
    with ThreadPoolExecutor(start.parties) as pool:
        clients = [pool.submit(produce, "small", 0, small, "none", start)]
        for number in range(CLIENTS):
            partition, codec = number % PARTITIONS, CODECS[number % len(CODECS)]
            clients.append(pool.submit(produce, "large", partition, values, codec, start))
            clients.append(pool.submit(round_trip, partition, body, start))
        for client in clients:
            client.result()
    print(f"peak RSS with {CLIENTS} producers and {CLIENTS} REST clients: {peak_mib()} MiB")
    print(f"HTTP retries by cause: {dict(retries)}")


if __name__ == "__main__":
    main()
