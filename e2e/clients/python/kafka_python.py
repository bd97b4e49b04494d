"""kafka-python against one broker.

Usage: kafka_python.py BOOTSTRAP_SERVERS [SETTINGS_FILE...]
"""

import io
import logging
import re
import sys
from itertools import islice
from pathlib import Path

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import ConfigResource, ConfigResourceType, NewTopic
from kafka.errors import KafkaTimeoutError
from kafka.net.sasl.oauth import AbstractTokenProvider
from steps import PATIENCE, Steps, expect

PLAINTEXT = {"bootstrap_servers": sys.argv[1]}
VALUES = [str(number).encode() for number in range(100)]
steps = Steps("kafka-python")
TOPIC = steps.prefix


class TokenFile(AbstractTokenProvider):
    def __init__(self, path):
        self.path = path

    def token(self):
        return Path(self.path).read_text()


def translate(settings):
    """Converts librdkafka's properties to kafka-python's."""
    token = settings.get("sasl.oauthbearer.config")
    return {
        "bootstrap_servers": settings["bootstrap.servers"],
        "security_protocol": settings["security.protocol"].upper(),
        "ssl_cafile": settings["ssl.ca.location"],
        "ssl_certfile": settings.get("ssl.certificate.location"),
        "ssl_keyfile": settings.get("ssl.key.location"),
        "sasl_mechanism": settings.get("sasl.mechanism"),
        "sasl_plain_username": settings.get("sasl.username"),
        "sasl_plain_password": settings.get("sasl.password"),
        "sasl_oauth_token_provider": token and TokenFile(token),
    }


def consumer(*topics, **config):
    defaults = {"auto_offset_reset": "earliest", "enable_auto_commit": False}
    return KafkaConsumer(*topics, consumer_timeout_ms=PATIENCE * 1000, **defaults, **config)


def round_trip(name, config):
    with KafkaAdminClient(**config) as admin:
        admin.create_topics([NewTopic(name, 1, 1)])
        with KafkaProducer(enable_idempotence=True, compression_type="gzip", **config) as producer:
            for future in [producer.send(name, value) for value in VALUES]:
                future.get(PATIENCE)
        with consumer(name, group_id=name, **config) as client:
            expect([record.value for record in islice(client, len(VALUES))], VALUES)
            client.commit()
        expect(admin.list_group_offsets(name)[name][TopicPartition(name, 0)].offset, len(VALUES))


def skip_aborted():
    with KafkaProducer(transactional_id=TOPIC, **PLAINTEXT) as producer:
        producer.init_transactions()
        ends = {b"aborted": producer.abort_transaction, b"committed": producer.commit_transaction}
        for value, end in ends.items():
            producer.begin_transaction()
            producer.send(TOPIC, value).get(PATIENCE)
            end()
    with consumer(isolation_level="read_committed", **PLAINTEXT) as client:
        partition = TopicPartition(TOPIC, 0)
        client.assign([partition])
        client.seek(partition, len(VALUES))
        expect(next(client).value, b"committed")


def administer():
    with KafkaAdminClient(**PLAINTEXT) as admin:
        resource = ConfigResource(ConfigResourceType.TOPIC, TOPIC, {"retention.ms": "7200000"})
        admin.alter_configs([resource])
        configs = admin.describe_configs([resource])["topic"][TOPIC]
        expect(configs["retention.ms"]["value"], "7200000")
        admin.delete_topics([TOPIC])


def expect_rejection(settings):
    """The client retries until it times out, and drops a response that arrives with EOF."""
    log = io.StringIO()
    logging.basicConfig(stream=log, force=True)
    for _ in range(PATIENCE // 2):
        try:
            with KafkaAdminClient(bootstrap_timeout_ms=2000, **translate(settings)):
                raise AssertionError("invalid credentials were accepted")
        except KafkaTimeoutError:
            if re.search("SaslAuthenticationFailed|socket disconnected", log.getvalue()):
                return
    raise AssertionError(f"no rejection in {log.getvalue()}")


steps.run("produces, consumes in a group and commits", lambda: round_trip(TOPIC, PLAINTEXT))
steps.run("seeks and skips an aborted transaction", skip_aborted)
steps.run("administers", administer)
steps.run_secured(
    sys.argv[2:],
    lambda name, settings: round_trip(f"{name}-kafka-python", translate(settings)),
    expect_rejection,
)
steps.end()
