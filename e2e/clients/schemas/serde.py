"""Confluent's Python serializers. round_trip.py describes the requests."""

import base64
import os

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory


def connect(url: str, password: str) -> SchemaRegistryClient:
    return SchemaRegistryClient(
        {
            "url": url,
            "basic.auth.user.info": f"{os.environ['KAFKA_USER']}:{password}",
            "ssl.ca.location": os.environ["CA_FILE"],
        }
    )


def handle(request: dict) -> object:
    context = SerializationContext(request["topic"], MessageField.VALUE)
    with connect(request["url"], request["password"]) as client:
        if "data" in request:
            return read(client, request, context)
        return base64.b64encode(write(client, request, context)).decode()


def write(client: SchemaRegistryClient, request: dict, context: SerializationContext) -> bytes:
    schema_type, conf = request["type"], {"auto.register.schemas": request["register"]}
    if schema_type == "PROTOBUF":
        conf["normalize.schemas"] = request["normalize"]
        order = order_class(request)
        message = json_format.ParseDict(request["record"], order())
        return ProtobufSerializer(order, client, conf)(message, context)
    name = request["reference"]["name"]
    client.register_schema(name, Schema(request["reference"]["schema"], schema_type))
    schema = Schema(request["schema"], schema_type, [SchemaReference(name, name, 1)])
    if schema_type == "AVRO":
        return AvroSerializer(client, schema, conf=conf)(request["record"], context)
    return JSONSerializer(schema, client, conf=conf)(request["record"], context)


def read(client: SchemaRegistryClient, request: dict, context: SerializationContext) -> object:
    data, conf = base64.b64decode(request["data"]), {"use.latest.version": True}
    if request["type"] == "AVRO":
        return AvroDeserializer(client, conf=conf)(data, context)
    if request["type"] == "JSON":
        return JSONDeserializer(None, schema_registry_client=client, conf=conf)(data, context)
    message = ProtobufDeserializer(order_class(request), conf, client)(data, context)
    return json_format.MessageToDict(message)


def order_class(request: dict) -> type:
    files = descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(request["schema"]))
    return message_factory.GetMessages(files.file)["shop.Order"]
