"""Sends HTTPS requests to the cluster under test.

The environment has REGISTRY_URLS and PROXY_URLS (comma-separated), KAFKA_USER, KAFKA_PASSWORD and
CA_FILE.
"""

import os
from typing import Any

import requests
from requests.adapters import HTTPAdapter, Retry

REGISTRIES = os.environ["REGISTRY_URLS"].split(",")
PROXIES = os.environ["PROXY_URLS"].split(",")

session = requests.Session()
session.trust_env = False
session.auth = os.environ["KAFKA_USER"], os.environ["KAFKA_PASSWORD"]
session.verify = os.environ["CA_FILE"]
session.headers["Confluent-Accept-Unknown-Properties"] = "true"
# A new cluster responds with server errors until its internal topics exist.
retry = Retry(8, allowed_methods=None, status_forcelist=[500, 503], backoff_factor=0.2)
session.mount("https://", HTTPAdapter(max_retries=retry))


def call(method: str, url: str, body: object = None, media: str = "json", ignore: int = 0) -> Any:
    """Returns the response body, or raises for an error status other than `ignore`."""
    headers = {"Accept" if body is None else "Content-Type": f"application/{media}"}
    response = session.request(method, url, json=body, headers=headers, timeout=60)
    if not response.ok and response.status_code != ignore:
        raise RuntimeError(f"{method} {url}: {response.text}")
    return response.json() if response.content else None
