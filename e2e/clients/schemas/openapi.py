"""Runs Schemathesis against the OpenAPI documents of the Schema Registry and the REST proxy.

Generated names rarely exist, so each API is tested twice, on different brokers: with the names of
existing resources, and with generated ones. rest.py describes the environment. SEED and EXAMPLES
(per operation) override the defaults.
"""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import fixtures
import rest

SOURCES = Path(__file__).parent


class OpenApi(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Until its first write, the registry yields `_schemas` to any admin that produces to it.
        fixtures.topic_schemas(rest.REGISTRIES[2])

    def test_proxy_with_existing_names(self):
        self.check_every_operation_succeeds(rest.PROXIES[0], fixtures.proxy)

    def test_proxy_with_generated_names(self):
        fixtures.proxy(rest.PROXIES[1])
        self.check(rest.PROXIES[1], {}, {})

    def test_registry_with_existing_names(self):
        self.check_every_operation_succeeds(rest.REGISTRIES[0], fixtures.registry)

    def test_registry_with_generated_names(self):
        fixtures.registry(rest.REGISTRIES[1])
        # A read-only registry would reject all later writes.
        self.check(rest.REGISTRIES[1], {}, {}, "--exclude-operation-id=setMode")

    def check_every_operation_succeeds(self, url, restore):
        """An API that rejected every request would pass all checks of Schemathesis."""
        with tempfile.NamedTemporaryFile("r") as log:
            hooks = {
                "SCHEMATHESIS_HOOKS": "openapi_hooks",
                "PYTHONPATH": os.pathsep.join(sys.path),
                "API": restore.__name__,
                "API_URL": url,
                "SUCCESS_LOG": log.name,
            }
            self.check(url, restore(url), hooks, "--phases=examples,coverage,fuzzing")
            succeeded = set(log.read().split())
        paths = rest.call("GET", f"{url}/openapi.json")["paths"].values()
        operations = [item for path in paths for item in path.values() if "responses" in item]
        self.assertEqual(succeeded, {operation["operationId"] for operation in operations})

    def check(self, url, names, environment, *options):
        lines = [f'"path.{name}" = {json.dumps(value)}\n' for name, value in names.items()]
        config = (SOURCES / "schemathesis.toml").read_text() + "".join(lines)
        command = [
            *[sys.executable, "-B", "-m", "schemathesis.cli", "run", f"{url}/openapi.json"],
            f"--url={url}",
            f"--seed={os.environ.get('SEED', 1)}",
            f"--max-examples={os.environ.get('EXAMPLES', 50)}",
            *options,
        ]
        with tempfile.TemporaryDirectory() as directory:
            Path(directory, "schemathesis.toml").write_text(config)
            status = subprocess.call(command, cwd=directory, env=os.environ | environment)
        self.assertEqual(status, 0, "Schemathesis reported failures")


if __name__ == "__main__":
    unittest.main()
