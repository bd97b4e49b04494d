"""A minimal Kafka client. A client library would add requests and timers of its own."""

import socket
import ssl
from contextlib import suppress
from struct import calcsize, pack, unpack_from

TIMEOUT_MS = 600_000
CRC_TABLE = list(range(256))
for _ in range(8):
    CRC_TABLE = [(entry >> 1) ^ (0x82F63B78 * (entry & 1)) for entry in CRC_TABLE]


class KafkaError(Exception):
    """An error code in a response."""


class Response:
    def __init__(self, data):
        self.data, self.position = data, 8

    def take(self, layout):
        values = unpack_from(f">{layout}", self.data, self.position)
        self.position += calcsize(f">{layout}")
        return values

    def check_error(self):
        if code := self.take("h")[0]:
            raise KafkaError(f"error code {code}")

    def topics(self):
        for _ in range(*self.take("i")):
            yield self.take(f"{self.take('h')[0]}s")

    def partitions(self):
        """Stops after the index and the error code of each partition."""
        for _ in self.topics():
            for _ in range(*self.take("i")):
                (index,) = self.take("i")
                self.check_error()
                yield index


class Connection:
    """A non-blocking connection with at most one request in flight."""

    def __init__(self, port, ca):
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_MS / 1000)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if ca:
            context = ssl.create_default_context(cafile=ca)
            self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.socket.setblocking(False)
        self.unsent = self.received = b""

    def send(self, request):
        self.unsent, self.received = request, b""
        self.poll()

    def poll(self):
        """Transfers what the socket allows, and returns the response if it is complete."""
        with suppress(BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
            while self.unsent:
                self.unsent = self.unsent[self.socket.send(self.unsent) :]
            while data := self.socket.recv(1 << 20):
                self.received += data
            raise ConnectionError("the broker closed the connection")
        is_complete = len(self.received) == 4 + int.from_bytes(self.received[:4], "big")
        return Response(self.received) if is_complete else None


def string(text):
    return pack(">h", len(text)) + text.encode()


def array(items):
    return pack(">i", len(items)) + b"".join(items)


def sized(data):
    return pack(">i", len(data)) + data


def varint(number):
    number, encoded = (number << 1) ^ (number >> 63), b""
    while number > 127:
        number, encoded = number >> 7, encoded + bytes([number & 127 | 128])
    return encoded + bytes([number])


def frame(key, version, body):
    return sized(pack(">hhi", key, version, 1) + string("counts") + body)


def create_topic(topic, partitions, replicas):
    """Node 1 leads all partitions."""
    nodes = array([pack(">i", node + 1) for node in range(replicas)])
    body = string(topic) + pack(">ih", -1, -1)
    body += array([pack(">i", index) + nodes for index in range(partitions)])
    body += array([string("min.insync.replicas") + string(str(replicas))])
    return frame(19, 4, array([body]) + pack(">ib", TIMEOUT_MS, 0))


def check_created(response):
    response.take("i")
    for _ in response.topics():
        response.check_error()


def produce(topic, partitions, records, first=0):
    """An acks=all request with `records` records of about 1 KiB for each partition."""
    body = pack(">hiqqqhii", 0, records - 1, 0, 0, -1, -1, -1, records)
    for index in range(records):
        record = b"\0\0" + varint(index) + varint(-1) + varint(1014) + b"x" * 1014 + b"\0"
        body += varint(len(record)) + record
    crc = 0xFFFFFFFF
    for byte in body:
        crc = CRC_TABLE[(crc ^ byte) & 255] ^ (crc >> 8)
    batch = pack(">q", 0) + sized(pack(">ibI", -1, 2, crc ^ 0xFFFFFFFF) + body)
    indexes = range(first, first + partitions)
    data = array([pack(">i", index) + sized(batch) for index in indexes])
    return frame(0, 7, pack(">hhi", -1, -1, TIMEOUT_MS) + array([string(topic) + data]))


def check_produced(response):
    for _ in response.partitions():
        response.take("qqq")


class Consumer:
    """The state of a consumer that reads to the high watermark with each fetch."""

    def __init__(self, topic, partitions, has_session):
        self.topic, self.offsets = topic, [0] * partitions
        self.session, self.epoch = 0, 0 if has_session else -1

    def fetch(self):
        partitions = [
            pack(">iiqqi", index, -1, offset, -1, 1 << 20)
            for index, offset in enumerate(self.offsets)
        ]
        body = pack(">iiiibii", -1, TIMEOUT_MS, 1, 50 << 20, 0, self.session, self.epoch)
        body += array([string(self.topic) + array(partitions)]) + array([]) + string("")
        return frame(1, 11, body)

    def advance(self, response):
        response.take("i")
        response.check_error()
        (self.session,) = response.take("i")
        self.epoch += self.epoch >= 0
        fetched, offsets = 0, self.offsets.copy()
        for index in response.partitions():
            offsets[index], *_, size = response.take("qqqiii")
            fetched += len(*response.take(f"{max(size, 0)}s"))
        if not fetched:
            raise RuntimeError("a fetch returned no records")
        self.offsets = offsets
