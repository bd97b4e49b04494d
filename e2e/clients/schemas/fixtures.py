"""Resources for Schemathesis. `registry` and `proxy` restore them and return their names."""

from rest import call

SUBJECT = "orders-value"
PARTITION = {"topic": "orders", "partition": 0}
MEDIA = "vnd.kafka.binary.v2+json"


def topic_schemas(url: str) -> None:
    """Registers the ids 1 to 3, one per format, for the keys and values of the proxy's topic."""
    schemas = {"AVRO": '"string"', "PROTOBUF": "message M { optional int32 a = 1; }", "JSON": "{}"}
    for subject in ["orders-key", SUBJECT]:
        call("PUT", f"{url}/config/{subject}", {"compatibility": "NONE"})
        for schema_type, schema in schemas.items():
            body = {"schemaType": schema_type, "schema": schema}
            call("POST", f"{url}/subjects/{subject}/versions", body)


def registry(url: str, operation: str = "") -> dict:
    for path in ["mode", f"mode/{SUBJECT}", "config", f"config/{SUBJECT}"]:
        call("DELETE", f"{url}/{path}", ignore=404)
    call("PUT", f"{url}/mode/{SUBJECT}", {"mode": "READWRITE"})
    if operation == "deleteEmptyContext":
        call("POST", f"{url}/subjects/:.sales:a/versions", {"schema": '"string"'})
        call("DELETE", f"{url}/subjects/:.sales:a")
        call("DELETE", f"{url}/subjects/:.sales:a?permanent=true")
    call("PUT", f"{url}/config/{SUBJECT}", {"compatibility": "NONE"})
    body = {"schema": '"string"', "metadata": {"properties": {"owner": "shop"}}}
    call("POST", f"{url}/subjects/{SUBJECT}/versions", body)
    call("PUT", f"{url}/config/{SUBJECT}", {"compatibility": "BACKWARD"})
    # Deleting SUBJECT does not affect this id.
    schema = call("POST", f"{url}/subjects/orders-key/versions", {"schema": '"string"'})
    return {
        "subject": SUBJECT,
        "version": "latest",
        "context": ".sales",
        "id": schema["id"],
        "guid": schema["guid"],
    }


def proxy(url: str, operation: str = "") -> dict:
    instance = f"{url}/consumers/shop/instances/reader"
    call("POST", f"{url}/topics/orders", {"records": [{"value": "MQ=="}]}, MEDIA)
    call("DELETE", instance, ignore=404)
    settings = {"name": "reader", "auto.offset.reset": "earliest"}
    call("POST", f"{url}/consumers/shop", settings, MEDIA)
    if operation != "subscribe":
        call("POST", f"{instance}/assignments", {"partitions": [PARTITION]}, MEDIA)
    cluster_id = call("GET", f"{url}/v3/clusters")["data"][0]["cluster_id"]
    return PARTITION | {"cluster_id": cluster_id, "group": "shop", "instance": "reader"}
