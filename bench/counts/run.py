"""Counts system calls, allocations, copied bytes and instructions per request. See README.md."""

import argparse
import itertools
import json
import os
import re
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import probes
import wire
from cluster import Cluster

RECORDED = Path(__file__).with_name("recorded.json")
TOLERANCE_PERCENT = 20
WARM_UP, SAMPLES = 4, 12
CALLGRIND_BATCHES, CALLGRIND_REQUESTS = 3, 20
WORD = r"\w+"
KINDS = "socket", "log", "allocations", "copied", "instructions"


class Workload(NamedTuple):
    name: str
    replicas: int
    kib: int = 1
    partitions: int = 1
    has_consumer: bool = False
    idle: int = 0
    # The requests go to this many partitions in turn.
    turns: int = 1


WORKLOADS = [
    Workload("1 KiB, 1 replica", 1),
    Workload("1 KiB, 3 replicas", 3),
    Workload("1 KiB to 4 in turn, 3 replicas", 3, turns=4),
    Workload("56 KiB, 3 replicas", 3, kib=56),
    Workload("512 KiB, 3 replicas", 3, kib=512),
    Workload("28 x 2 KiB, 3 replicas", 3, kib=2, partitions=28),
    Workload("33 x 3 KiB, 3 replicas, fetch", 3, kib=3, partitions=33, has_consumer=True, idle=1),
    Workload("1 KiB, tailing fetch", 1, has_consumer=True),
    Workload("1 KiB, sessionless fetch, 100 idle", 1, has_consumer=True, idle=100),
]


def prepare(cluster, topic, workload):
    """Creates the topic, and returns a function that runs the workload once."""
    writer, reader = cluster.connect(), cluster.connect()
    partitions = workload.partitions * workload.turns + workload.idle
    create = wire.create_topic(topic, partitions, workload.replicas)
    produces = itertools.cycle(
        wire.produce(topic, workload.partitions, workload.kib, it) for it in range(workload.turns)
    )
    consumer = wire.Consumer(topic, partitions, has_session=not workload.idle)
    cluster.prepare(writer, lambda: create, wire.check_created)
    cluster.prepare(writer, lambda: wire.produce(topic, partitions, 1), wire.check_produced)
    if workload.has_consumer:
        cluster.prepare(reader, consumer.fetch, consumer.advance)

    def request():
        if workload.has_consumer:
            reader.send(consumer.fetch())
            cluster.step()
        writer.send(next(produces))
        wire.check_produced(cluster.receive(writer))
        if workload.has_consumer:
            consumer.advance(cluster.receive(reader))
        cluster.step()

    return request


def measure(cluster, allocations, copies, request):
    """Returns the lower quartile of each count, and the calls of a typical request."""
    samples = []
    for _ in range(WARM_UP + SAMPLES):
        before = allocations.total()
        copies.take()
        request()
        calls = cluster.calls()
        counts = {"socket": 0, "log": 0}
        for (kind, _), count in calls.items():
            counts[kind] += count
        if allocations.events:
            counts["allocations"] = allocations.total() - before
        counts["copied"] = copies.take() or 0
        samples.append((counts, calls))
    counts, calls = zip(*samples[WARM_UP:], strict=True)
    rank = SAMPLES // 4
    quartiles = {kind: sorted(sample[kind] for sample in counts)[rank] for kind in counts[0]}
    return quartiles, sorted(calls, key=lambda sample: sample.total())[rank]


def count_instructions(
    cluster: Cluster, workload: Workload, request: Callable[[], None]
) -> tuple[int, list[str]]:
    """Returns the instructions per request of the cheapest batch, and its profiles."""
    batches = []
    for _ in range(1 + CALLGRIND_BATCHES):
        for _ in range(CALLGRIND_REQUESTS):
            request()
        nodes = cluster.nodes[1 : 1 + workload.replicas]
        taken = [probes.take_instructions(node.pid, node.profile) for node in nodes]
        total = sum(count for count, _ in taken)
        batches.append((total // CALLGRIND_REQUESTS, [profile for _, profile in taken]))
    return min(batches[1:])


def each_workload(
    binary: Path, probed: Path | None, directory: Path, only: str
) -> Iterator[tuple[str, Workload, Cluster, Callable[[], None]]]:
    for protocol in "plaintext", "TLS":
        names = {f"{protocol}, {workload.name}": workload for workload in WORKLOADS}
        if selected := [(name, it) for name, it in names.items() if re.search(only, name)]:
            with ExitStack() as stack:
                own = Path(tempfile.mkdtemp(dir=directory))
                cluster = Cluster(stack, binary, probed, own, protocol == "TLS")
                for index, (name, workload) in enumerate(selected):
                    request = prepare(cluster, f"{probes.TOPIC_PREFIX}{index}", workload)
                    yield name, workload, cluster, request


def measure_all(binary, directory, options):
    # The number of worker threads follows the number of CPUs.
    cpus = sorted(os.sched_getaffinity(0))[:2]
    os.sched_setaffinity(0, cpus)
    copy = Path(shutil.copy(binary, directory / "barnabas-broker"))
    allocations, copies, results = probes.Allocations(copy, cpus), probes.Copies(copy, cpus), {}
    for name, workload, cluster, request in each_workload(binary, copy, directory, options.only):
        with cluster.in_turns(workload.replicas):
            results[name], calls = measure(cluster, allocations, copies, request)
        counts = "  ".join(f"{kind} {count:<4}" for kind, count in results[name].items())
        detail = ", ".join(f"{count} {call}" for (_, call), count in sorted(calls.items()))
        print(f"  {name:46} {counts} ({detail})", flush=True)
    for name, workload, cluster, request in each_workload(binary, None, directory, options.only):
        with cluster.in_turns(0):
            results[name]["instructions"], profiles = count_instructions(cluster, workload, request)
        print(f"  {name:46} instructions {results[name]['instructions']}", flush=True)
        for node, profile in enumerate(profiles if options.profiles else [], 1):
            options.profiles.mkdir(parents=True, exist_ok=True)
            (options.profiles / f"{'-'.join(re.findall(WORD, name))}.{node}").write_text(profile)
    return results


def failures(results, recorded):
    for name in sorted(results.keys() | recorded.keys()):
        for kind in KINDS:
            count, baseline = (source.get(name, {}).get(kind) for source in (results, recorded))
            if not count:
                yield f"{name}: {kind}: not counted; use a static build with jemalloc and symbols"
            elif not baseline or count * 100 > baseline * (100 + TOLERANCE_PERCENT):
                yield f"{name}: {kind}: {count}, recorded {baseline}; if intended, use --record"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--broker", type=Path, required=True, help="the broker binary")
    parser.add_argument("--record", action="store_true", help=f"rewrite {RECORDED.name}")
    parser.add_argument("--only", default="", help="run the workloads that match this pattern")
    parser.add_argument("--profiles", type=Path, help="write Callgrind profiles to this directory")
    options = parser.parse_args()
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda *_: sys.exit("terminated"))
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        try:
            results = measure_all(options.broker.resolve(), Path(directory), options)
        except Exception:
            for log in sorted(Path(directory).glob("*/*.log")):
                print(log, *log.read_text().splitlines()[-10:], sep="\n", file=sys.stderr)
            raise
    recorded = json.loads(RECORDED.read_text()) | (results if options.record else {})
    selected = {name: counts for name, counts in recorded.items() if re.search(options.only, name)}
    if problems := list(failures(results, selected)):
        sys.exit("\n".join(problems))
    if options.record:
        RECORDED.write_text(json.dumps(recorded, indent=2) + "\n")


if __name__ == "__main__":
    main()
