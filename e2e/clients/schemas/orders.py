"""Three versions of an order schema in each format, all with a reference to a customer schema.

Version 2 adds `note`, which is compatible. Version 3 changes the type of `quantity`, which is not.
"""

import base64
import json
import tempfile
from importlib import resources
from pathlib import Path

from grpc_tools import protoc


def record(schema_type: str, version: int) -> dict:
    order = {"quantity": "7" if version == 3 else 7, "customer": {"name": "Zoë"}}
    if version > 1:
        order["note"] = "fragile"
    if schema_type == "PROTOBUF":
        order |= {"placed": "2020-01-02T03:04:05Z", "labels": {"gift": "yes"}}
    return order


def schemas(schema_type: str, version: int) -> dict:
    """Returns the members `schema` and `reference` of a request to a serializer."""
    return {"AVRO": avro, "JSON": json_schema, "PROTOBUF": protobuf}[schema_type](version)


def avro(version: int) -> dict:
    def declare(name: str, fields: list) -> str:
        return json.dumps({"type": "record", "namespace": "shop", "name": name, "fields": fields})

    fields = [
        {"name": "quantity", "type": "string" if version == 3 else "double"},
        {"name": "customer", "type": "shop.Customer"},
    ]
    if version > 1:
        fields.append({"name": "note", "type": "string", "default": "none"})
    customer = declare("Customer", [{"name": "name", "type": "string"}])
    return {
        "schema": declare("Order", fields),
        "reference": {"name": "shop.Customer", "schema": customer},
    }


def json_schema(version: int) -> dict:
    def declare(title: str, properties: dict) -> str:
        closed = {"type": "object", "additionalProperties": False}
        return json.dumps({"title": title, "properties": properties} | closed)

    properties = {
        "quantity": {"type": "string" if version == 3 else "number"},
        "customer": {"$ref": "customer.json"},
    }
    if version > 1:
        properties["note"] = {"type": "string"}
    customer = declare("Customer", {"name": {"type": "string"}})
    return {
        "schema": declare("Order", properties),
        "reference": {"name": "customer.json", "schema": customer},
    }


def protobuf(version: int) -> dict:
    """Returns a base64 FileDescriptorSet. The serializers register its imports themselves."""
    header = 'syntax = "proto3"; package shop;'
    order = f"""
        import "google/protobuf/timestamp.proto";
        import "shop/customer.proto";
        message Cancellation {{ string reason = 1; }}
        message Order {{
          {"string" if version == 3 else "int32"} quantity = 1;
          Customer customer = 2;
          google.protobuf.Timestamp placed = 3;
          map<string, string> labels = 4;
          {"optional string note = 5;" if version > 1 else ""}
        }}"""
    with tempfile.TemporaryDirectory() as root:
        shop, output = Path(root, "shop"), Path(root, "descriptors")
        shop.mkdir()
        (shop / "customer.proto").write_text(header + "message Customer { string name = 1; }")
        (shop / "order.proto").write_text(header + order)
        paths = [f"-I{root}", f"-I{resources.files('grpc_tools') / '_proto'}"]
        if protoc.main(["protoc", *paths, "--include_imports", f"-o{output}", "shop/order.proto"]):
            raise RuntimeError("protoc failed")
        return {"schema": base64.b64encode(output.read_bytes()).decode()}
