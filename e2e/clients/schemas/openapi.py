"""Runs Schemathesis against the OpenAPI documents of the Schema Registry and the REST proxy.

Generated names rarely exist, so each API is tested twice: with the names of existing resources,
and with generated ones. The environment has REGISTRY_URLS and PROXY_URLS (comma-separated),
KAFKA_USER, KAFKA_PASSWORD and CA_FILE. SEED and EXAMPLES (per operation) override the defaults.
"""

import json
import os
import subprocess
import sys
import unittest
from pathlib import Path

import requests
from requests.adapters import HTTPAdapter, Retry

CREDENTIALS = (os.environ["KAFKA_USER"], os.environ["KAFKA_PASSWORD"])
CA_FILE = os.environ["CA_FILE"]
CHECKS = [
    "not_a_server_error",
    "status_code_conformance",
    "content_type_conformance",
    "response_schema_conformance",
]


def call(method: str, url: str, body: object = None, media: str = "json") -> dict:
    """Sends a request, and retries it while the cluster starts."""
    retry = Retry(8, allowed_methods=None, status_forcelist=[404, 500, 503], backoff_factor=0.2)
    with requests.Session() as session:
        session.mount("https://", HTTPAdapter(max_retries=retry))
        session.auth, session.headers["Content-Type"] = CREDENTIALS, f"application/{media}"
        response = session.request(method, url, json=body, verify=CA_FILE, timeout=60)
    response.raise_for_status()
    return response.json()


class OpenApi(unittest.TestCase):
    def test_proxy(self):
        url = os.environ["PROXY_URLS"].split(",")[0]
        media = "vnd.kafka.json.v2+json"
        call("POST", f"{url}/topics/orders", {"records": [{"value": 1}]}, media)
        call("POST", f"{url}/consumers/shop", {"name": "reader"}, media)
        existing = {
            "path.cluster_id": call("GET", f"{url}/v3/clusters")["data"][0]["cluster_id"],
            "path.topic": "orders",
            "path.partition": 0,
            "path.group": "shop",
            "path.instance": "reader",
        }
        no_long_polls = {"query.timeout": 10}
        self.check(url, existing | no_long_polls, "--exclude-method=DELETE")
        self.check(url, no_long_polls)

    def test_registry(self):
        url = os.environ["REGISTRY_URLS"].split(",")[0]
        schema = call("POST", f"{url}/subjects/orders-value/versions", {"schema": '"string"'})
        existing = {"path.subject": "orders-value", "path.version": "1", "path.id": schema["id"]}
        self.check(url, existing, "--exclude-method=DELETE", "--exclude-path-regex=^/mode")
        self.check(url, {})

    def check(self, url, parameters, *filters):
        lines = [f'"{name}" = {json.dumps(value)}' for name, value in parameters.items()]
        Path("schemathesis.toml").write_text("\n".join(["[parameters]", *lines]))
        command = [sys.executable, "-m", "schemathesis.cli", "run", f"{url}/openapi.json"]
        options = [
            f"--url={url}",
            f"--auth={':'.join(CREDENTIALS)}",
            f"--tls-verify={CA_FILE}",
            f"--checks={','.join(CHECKS)}",
            f"--seed={os.environ.get('SEED', 1)}",
            f"--max-examples={os.environ.get('EXAMPLES', 50)}",
            "--max-redirects=0",
            "--request-timeout=60",
            "--generation-database=none",
            "--suppress-health-check=all",
        ]
        with self.subTest(parameters=parameters):
            self.assertEqual(subprocess.call([*command, *options, *filters]), 0)


if __name__ == "__main__":
    unittest.main()
