"""Traced brokers on loopback that can run in turns."""

import ctypes
import fcntl
import os
import signal
import socket
import struct
import subprocess
import time
from contextlib import contextmanager, suppress
from pathlib import Path

import probes
import wire

# Periodic work and timeouts are rare, so that a slow machine does not add to the counts.
SETTINGS = """
inter.broker.listener.name=DATA
controller.listener.names=CONTROLLER
log.message.timestamp.type=LogAppendTime
broker.session.timeout.ms=600000
barnabas.broker.silence.timeout.ms=600000
controller.quorum.fetch.timeout.ms=600000
controller.quorum.request.timeout.ms=600000
metadata.max.idle.interval.ms=0
replica.fetch.wait.max.ms=5000
replica.lag.time.max.ms=600000
"""
CERTIFICATES = """
key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2'
openssl req -x509 $key -subj /CN=ca -keyout ca.key -out ca.pem -addext keyUsage=keyCertSign
openssl req -x509 $key -subj /CN=node -CA ca.pem -CAkey ca.key -keyout node.key -out node.pem \
    -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE
cat node.key node.pem >store.pem
"""
# The kernel's tuning of buffers and windows depends on time, and decides how a transfer is split.
TCP_SETTINGS = {
    "rmem": "4096 8388608 8388608",
    "wmem": "4096 8388608 8388608",
    "congestion_control": "reno",
    "slow_start_after_idle": "0",
}
CLONE_NEWNET, SIOCSIFFLAGS, IFF_UP = 0x40000000, 0x8914, 1


def isolate_network():
    """Moves this process to a new network namespace with fixed TCP settings."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        cause = os.strerror(ctypes.get_errno())
        raise RuntimeError(f"cannot create a network namespace: {cause}; run as root")
    with socket.socket() as control:
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    for name, value in TCP_SETTINGS.items():
        Path(f"/proc/sys/net/ipv4/tcp_{name}").write_text(value)


def until(attempt, retriable=()):
    """Returns the first true result of `attempt`. The deadline only ends a run that hangs."""
    deadline, cause = time.monotonic() + 180, None
    while time.monotonic() < deadline:
        try:
            if result := attempt():
                return result
            time.sleep(0.001)
        except retriable as error:
            cause = error
            time.sleep(0.1)
    raise TimeoutError("the brokers made no progress; see their logs above") from cause


class Node:
    """A broker under strace or Callgrind.

    While strace is stopped, the broker blocks at its next I/O call.
    """

    def __init__(self, stack, binary, config, has_callgrind):
        trace = config.with_suffix(".trace")
        self.trace = stack.enter_context(trace.open("w+"))
        self.profile = config.with_suffix(".callgrind")
        log = stack.enter_context(config.with_suffix(".log").open("w"))
        options = {"stdout": log, "stderr": log, "start_new_session": True}
        identity = "--cluster-id=Y291bnRzY291bnRzY291bg"
        subprocess.run([binary, "format", "--config", config, identity], check=True, **options)
        callgrind = [*probes.CALLGRIND, f"--callgrind-out-file={self.profile}"]
        tracer = callgrind if has_callgrind else [*probes.STRACE, "-o", trace]
        self.tracer = subprocess.Popen([*tracer, binary, "run", "--config", config], **options)
        stack.callback(self.kill)
        # The first line of a trace is the broker's execve.
        self.pid = self.tracer.pid if has_callgrind else int(until(trace.read_text).split()[0])

    def kill(self):
        with suppress(ProcessLookupError):
            os.killpg(self.tracer.pid, signal.SIGKILL)
        self.tracer.wait()

    def is_idle(self):
        # Two scans, since a thread can wake one that was already seen asleep.
        for thread in 2 * os.listdir(f"/proc/{self.pid}/task"):
            with suppress(FileNotFoundError, ProcessLookupError):
                if b") S " not in Path(f"/proc/{self.pid}/task/{thread}/stat").read_bytes():
                    return False
        return True

    def take_turn(self):
        self.tracer.send_signal(signal.SIGCONT)
        until(self.is_idle)
        self.tracer.send_signal(signal.SIGSTOP)


class Cluster:
    """Three brokers, and a controller with ID 0 whose work is not counted."""

    def __init__(self, stack, binary, probed_binary, directory, has_tls):
        """Without `probed_binary`, the brokers run under Callgrind."""
        isolate_network()
        ports = range(9090, 9094)
        self.port, self.ca, self.nodes, self.active = ports[1], None, [], []
        protocol = "SSL" if has_tls else "PLAINTEXT"
        settings = f"{SETTINGS}controller.quorum.voters=0@127.0.0.1:{ports[0]}\n"
        settings += f"listener.security.protocol.map=DATA:{protocol},CONTROLLER:PLAINTEXT\n"
        if has_tls:
            command = ["sh", "-ec", CERTIFICATES]
            subprocess.run(command, cwd=directory, check=True, capture_output=True)
            self.ca = directory / "ca.pem"
            for store, path in ("keystore", directory / "store.pem"), ("truststore", self.ca):
                settings += f"ssl.{store}.type=PEM\nssl.{store}.location={path}\n"
        for node, port in enumerate(ports):
            role, listener = ("broker", "DATA") if node else ("controller", "CONTROLLER")
            config = directory / f"{node}.properties"
            config.write_text(
                f"{settings}process.roles={role}\nnode.id={node}\nlog.dirs={directory}/{node}\n"
                f"listeners={listener}://127.0.0.1:{port}\n"
            )
            program = (probed_binary or binary) if node else binary
            self.nodes.append(Node(stack, program, config, node > 0 and not probed_binary))

    def connect(self):
        return until(lambda: wire.Connection(self.port, self.ca), ConnectionError)

    @contextmanager
    def in_turns(self, replicas):
        """Runs one broker at a time, so that no reader races with a writer; with 0, all at once."""
        self.active = self.nodes if replicas else self.nodes[:1]
        self.step()
        # The controller stays stopped, which suspends heartbeats and metadata fetches.
        self.active = self.nodes[1 : 1 + replicas]
        yield
        self.active = []
        for node in self.nodes:
            node.tracer.send_signal(signal.SIGCONT)

    def step(self):
        for node in self.active:
            node.take_turn()

    def receive(self, connection):
        return until(lambda: connection.poll() or self.step())

    def prepare(self, connection, request, check):
        """Repeats a request until the cluster is ready for it."""

        def attempt():
            connection.send(request())
            check(self.receive(connection))
            return True

        until(attempt, wire.KafkaError)

    def calls(self):
        """The system calls since the previous call of this method."""
        return probes.classify("\n".join(node.trace.read() for node in self.active))
