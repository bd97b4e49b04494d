"""Round-trips records between Confluent's serializers, through topics that validate payloads.

Besides the variables of rest.py, the environment has BOOTSTRAP and SERIALIZERS, a JSON object that
maps each language other than Python to a command.

Such a command reads one JSON request per line, and prints `{"result": ...}` or `{"error": ...}`.
A request has `url`, `password`, `topic`, `type`, `schema` and `reference`, and either a `record` to
serialize (registering its schema if `register` is true) or base64 `data` to deserialize. With
`derive`, the serializer derives the schema from the record, and with `normalize`, it has a Protobuf
schema normalized. Each request uses a new registry client, so that no cache hides a response.
"""

import base64
import contextlib
import itertools
import json
import os
import subprocess
import unittest
import uuid

import orders
import rest
import serde
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from confluent_kafka.schema_registry import Schema, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.serialization import MessageField, SerializationContext

TIMEOUT = 60
PASSWORD = os.environ["KAFKA_PASSWORD"]
KAFKA = {
    "bootstrap.servers": os.environ["BOOTSTRAP"],
    "security.protocol": "SASL_SSL",
    "ssl.ca.location": os.environ["CA_FILE"],
    "sasl.mechanism": "PLAIN",
    "sasl.username": os.environ["KAFKA_USER"],
    "sasl.password": PASSWORD,
}
# Consecutive requests go to different brokers.
URLS = itertools.cycle(rest.REGISTRIES)
COMMANDS = json.loads(os.environ["SERIALIZERS"])
LANGUAGES = ["python", *COMMANDS]


class SerializerError(Exception):
    """A serializer or the registry rejected a request."""


class RoundTrip(unittest.TestCase):
    normalize = False

    @classmethod
    def setUpClass(cls):
        # Waits until each broker can serve a write.
        for url in rest.REGISTRIES:
            rest.call("POST", f"{url}/subjects/ready/versions", {"schema": '"null"'})
        cls.admin, cls.producer = AdminClient(KAFKA), Producer(KAFKA)
        cls.consumer = Consumer(KAFKA | {"group.id": "orders", "enable.auto.commit": False})
        cls.addClassCleanup(cls.consumer.close)
        cls.processes = {}
        for language, command in COMMANDS.items():
            pipe = subprocess.PIPE
            process = subprocess.Popen(command, stdin=pipe, stdout=pipe, encoding="utf-8")
            cls.addClassCleanup(process.communicate, timeout=TIMEOUT)
            cls.processes[language] = process

    def test_round_trips_with_references_and_evolution(self):
        formats = [("AVRO", False), ("JSON", False), ("PROTOBUF", False), ("PROTOBUF", True)]
        for (schema_type, normalize), writer in itertools.product(formats, LANGUAGES):
            with self.subTest(type=schema_type, normalize=normalize, writer=writer):
                self.type, self.topic = schema_type, f"orders-{uuid.uuid4()}"
                self.normalize = normalize
                values = self.send_through_kafka(self.evolve(writer))
                expected = [orders.record(schema_type, version) for version in (1, 2)]
                self.assertEqual([self.read_through_proxy(offset) for offset in (0, 1)], expected)
                if schema_type == "AVRO":
                    expected[0]["note"] = "none"
                for reader in LANGUAGES:
                    with self.subTest(reader=reader), self.known_failure(writer, reader):
                        self.assertEqual([self.read(reader, value) for value in values], expected)

    @unittest.skipUnless(COMMANDS, "the Python serializers do not derive schemas")
    def test_registers_derived_schemas(self):
        for schema_type, writer in itertools.product(["AVRO", "JSON"], COMMANDS):
            with self.subTest(type=schema_type, writer=writer):
                self.type, self.topic = schema_type, f"orders-{uuid.uuid4()}"
                [value] = self.send_through_kafka([self.write(writer, 1, derive=True)])
                self.assertEqual(self.read(writer, value), orders.record(schema_type, 1))
                self.assertEqual(self.read_through_proxy(0), orders.record(schema_type, 1))

    def test_resolves_guid_from_header(self):
        context = SerializationContext("notes", MessageField.VALUE, [])
        conf = {"schema.id.serializer": header_schema_id_serializer}
        with serde.connect(next(URLS), PASSWORD) as client:
            value = AvroSerializer(client, '"string"', conf=conf)("fragile", context)
        self.assertEqual(value, b"\x0efragile")
        with serde.connect(next(URLS), PASSWORD) as client:
            self.assertEqual(AvroDeserializer(client)(value, context), "fragile")

    def test_administers_subject(self):
        subject = f"counts/{uuid.uuid4()}"
        narrow, wide = Schema('"int"', "AVRO"), Schema('"long"', "AVRO")
        with serde.connect(next(URLS), PASSWORD) as client:
            schema_id = client.register_schema(subject, wide)
            self.assertIn(subject, client.get_subjects_by_schema_id(schema_id))
            self.assertFalse(client.test_compatibility(subject, narrow))
            client.set_compatibility(subject, "FORWARD")
            self.assertEqual(client.get_compatibility(subject), "FORWARD")
            self.assertTrue(client.test_compatibility_all_versions(subject, narrow))
            client.update_mode(subject, "READONLY")
            with self.assertRaisesRegex(SchemaRegistryError, "42205"):
                client.register_schema(subject, narrow)
            client.delete_mode(subject)
            client.register_schema(subject, narrow)
            self.assertEqual(client.delete_version(subject, 1), 1)
            self.assertEqual(client.get_versions(subject), [2])
            self.assertEqual(client.delete_subject(subject), [2])
            self.assertIn(subject, client.get_subjects(deleted=True))
            self.assertEqual(client.delete_subject(subject, permanent=True), [1, 2])
            self.assertNotIn(subject, client.get_subjects(deleted=True))

    def test_rejects_wrong_password(self):
        self.type, self.topic = "AVRO", "orders"
        for language in LANGUAGES:
            with self.subTest(language), self.assertRaisesRegex(SerializerError, "401"):
                self.write(language, 1, password="wrong")

    def known_failure(self, writer, reader):
        """Go cannot parse the canonical text of a descriptor's maps: see docs/compatibility.md."""
        if self.type == "PROTOBUF" and not self.normalize and reader == "go" and writer != "go":
            return self.assertRaisesRegex(SerializerError, "map_entry option should not be set")
        return contextlib.nullcontext()

    def evolve(self, language):
        values = [self.write(language, 1), self.write(language, 2)]
        ids = [value[1:5] for value in values]
        self.assertNotEqual(*ids)
        self.assertEqual(self.write(language, 1)[1:5], ids[0])
        self.assertEqual(self.write(language, 2, register=False)[1:5], ids[1])
        with self.assertRaisesRegex(SerializerError, "(?s)incompatible.*quantity"):
            self.write(language, 3)
        with serde.connect(next(URLS), PASSWORD) as client:
            latest = client.get_latest_version(f"{self.topic}-value")
        self.assertEqual((latest.version, len(latest.schema.references)), (2, 1))
        return values

    def send_through_kafka(self, values):
        topic = NewTopic(self.topic, 1, config={"value.schema.validation": "payload"})
        self.admin.create_topics([topic])[self.topic].result(TIMEOUT)
        errors = []
        for value in [*values, values[0][:-1]]:
            self.producer.produce(self.topic, value, on_delivery=lambda e, _: errors.append(e))
            self.producer.flush(TIMEOUT)
        codes = [error and error.code() for error in errors]
        self.assertEqual(codes, [None] * len(values) + [KafkaError.INVALID_RECORD])
        self.consumer.assign([TopicPartition(self.topic, 0, 0)])
        return [message.value() for message in self.consumer.consume(len(values), TIMEOUT)]

    def read_through_proxy(self, offset):
        name = "jsonschema" if self.type == "JSON" else self.type.lower()
        query = f"offset={offset}&count=1&timeout=30000"
        url = f"{rest.PROXIES[offset]}/topics/{self.topic}/partitions/0/records?{query}"
        [record] = rest.call("GET", url, media=f"vnd.kafka.{name}.v2+json")
        return record["value"]

    def write(self, language, version, **overrides):
        record = orders.record(self.type, version)
        request = {"record": record, "register": True, "normalize": self.normalize} | overrides
        return base64.b64decode(self.call(language, version, request))

    def read(self, language, value):
        return self.call(language, 2, {"data": base64.b64encode(value).decode()})

    def call(self, language, version, request):
        common = {"url": next(URLS), "password": PASSWORD, "topic": self.topic, "type": self.type}
        request = common | orders.schemas(self.type, version) | request
        if language == "python":
            try:
                return serde.handle(request)
            except SchemaRegistryError as error:
                raise SerializerError(error) from error
        process = self.processes[language]
        print(json.dumps(request), file=process.stdin, flush=True)
        response = json.loads(process.stdout.readline())
        if "error" in response:
            raise SerializerError(response["error"])
        return response["result"]


if __name__ == "__main__":
    unittest.main()
