"""Counts the allocations, copies, system calls and instructions of unmodified brokers."""

import ctypes
import mmap
import os
import platform
import re
import struct
import subprocess
from collections import Counter
from pathlib import Path

ALLOCATORS = r"(?m)^(\w+) [tT] _rjem_(?:malloc|mallocx|calloc|realloc|rallocx)$"
# musl's memmove jumps here unless it has to copy backwards.
MEMCPY = r"(?m)^(\w+) [tT] memcpy$"
# The number that perf gives to the register of a function's third argument.
LENGTH_REGISTER = {"x86_64": 3, "aarch64": 2}
PERF_SAMPLE_REGS_USER, PERF_RECORD_SAMPLE = 1 << 12, 9
RING_BYTES = 16 << 20
PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241}
# The first descriptor or path of a call, so sendfile counts as a socket call.
TARGET = re.compile(r'(?m)^\d+ +(\w+)\((?:\d+<|(?:AT_FDCWD[^,]*, )?")([^>"]*)')
# Waits for readiness are not traced: their number depends on scheduling.
TRACED = (
    "%network,%file,%fstat,/^p?(read|write)(v|v2|64)?$,/sync,/fadvise,"
    "sendfile,splice,lseek,ioctl,fcntl,ftruncate,fallocate,readahead,close"
)
STRACE = ["strace", "-fqqy", "-s0", "--seccomp-bpf", "-e", "verbose=none", "-e", f"trace={TRACED}"]
CALLGRIND = ["valgrind", "-q", "--tool=callgrind", "--fair-sched=yes", "--sim-hints=lax-ioctls"]
TOPIC_PREFIX = "counted-"


def classify(trace):
    """Counts the calls in strace's output by kind and name."""
    calls = Counter()
    for name, target in TARGET.findall(trace):
        if target.startswith("socket:"):
            calls["socket", name] += 1
        elif f"/{TOPIC_PREFIX}" in target or "/.barnabas-journal-" in target:
            calls["log", name] += 1
    return calls


def symbol_offsets(binary: Path, pattern: str) -> set[int]:
    """The file offsets of the matching functions. A stripped binary has none."""
    symbols = subprocess.check_output(["nm", "-p", binary], text=True)
    headers = subprocess.check_output(["readelf", "-lW", binary], text=True)
    offset, base = re.findall(r"LOAD +(\w+) (\w+) .* R E ", headers)[0]
    shift = int(base, 16) - int(offset, 16)
    return {int(address, 16) - shift for address in re.findall(pattern, symbols)}


def open_uprobes(binary: Path, pattern: str, cpus: list[int], registers: int = 0) -> list[int]:
    """Uprobes in every process of `binary`, which must be a private copy."""
    events = []
    path = ctypes.create_string_buffer(bytes(binary))
    syscall = ctypes.CDLL(None, use_errno=True).syscall
    period, fields = (1, PERF_SAMPLE_REGS_USER) if registers else (0, 0)
    for offset in symbol_offsets(binary, pattern):
        kind = int(Path("/sys/bus/event_source/devices/uprobe/type").read_text())
        # perf_event_attr: type, size, sample_period, sample_type, uprobe_path, probe_offset and
        # sample_regs_user.
        attributes = struct.pack(
            "II8xQQ24xQQ8xQ8x", kind, 96, period, fields, ctypes.addressof(path), offset, registers
        )
        for cpu in cpus:
            event = syscall(PERF_EVENT_OPEN[platform.machine()], attributes, -1, cpu, -1, 0)
            if event < 0:
                cause = os.strerror(ctypes.get_errno())
                raise RuntimeError(f"cannot create a uprobe: {cause}; run as root")
            events.append(event)
    return events


class Allocations:
    """Counts the calls of jemalloc's entry points."""

    def __init__(self, binary, cpus):
        self.events = open_uprobes(binary, ALLOCATORS, cpus)

    def total(self):
        return sum(struct.unpack("Q", os.read(event, 8))[0] for event in self.events)


class Copies:
    """Sums the lengths that memcpy is called with."""

    def __init__(self, binary: Path, cpus: list[int]) -> None:
        events = open_uprobes(binary, MEMCPY, cpus, 1 << LENGTH_REGISTER[platform.machine()])
        self.rings = [mmap.mmap(event, mmap.PAGESIZE + RING_BYTES) for event in events]

    def take(self) -> int | None:
        """The bytes since the previous call, or None if samples were lost."""
        total, is_complete = 0, True
        for ring in self.rings:
            # data_head and data_tail of perf_event_mmap_page.
            head, tail = struct.unpack_from("QQ", ring, 1024)
            is_complete &= head - tail < RING_BYTES - mmap.PAGESIZE
            while tail < head:
                kind, _, size = struct.unpack_from("IHH", ring, mmap.PAGESIZE + tail % RING_BYTES)
                if kind == PERF_RECORD_SAMPLE:
                    at = mmap.PAGESIZE + (tail + size - 8) % RING_BYTES
                    total += struct.unpack_from("Q", ring, at)[0]
                tail += size
            struct.pack_into("Q", ring, 1032, head)
        return total if is_complete else None


def take_instructions(pid: int, profile: Path) -> tuple[int, str]:
    """The instructions since the previous call for a process under Callgrind, and their profile."""
    subprocess.run(["vgdb", f"--pid={pid}", "dump"], check=True, capture_output=True)
    (dump,) = profile.parent.glob(f"{profile.name}.*")
    text = dump.read_text()
    dump.unlink()
    return int(re.findall(r"(?m)^totals: (\d+)", text)[0]), text
