#!/usr/bin/env python3
"""Measures one node with default settings that has many reminders, or many schedules.

Usage: benchmarks/jobs.py reminders [COUNT] | schedules [COUNT [TOPICS [IDLE_SECONDS]]]
Run it after ./herald build, on an otherwise idle Linux machine. It exits with 1 if a target is missed.
"""
import json
import os
import socket
import statistics
import struct
import sys
import tempfile
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from promotion import DEADLINE_SECONDS, ROOT, address, post, start

BODY = b"x" * 100
PIPELINED = 1000
SAMPLES = 5000
READY_MAX = 2500
MESSAGE_FRAME = 2


class Connection:
    def __init__(self) -> None:
        host, port = address(0, 0).split(":")
        self.socket = socket.create_connection((host, int(port)), timeout=DEADLINE_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.send_ok([b"  V2" + with_body("IDENTIFY", b'{"heartbeat_interval":60000}')])

    def frame(self) -> tuple[int, bytes]:
        while True:
            size, kind = struct.unpack(">ii", self.input.read(8))
            data = self.input.read(size - 4)
            if data != b"_heartbeat_":
                return kind, data
            self.socket.sendall(b"NOP\n")

    def send_ok(self, commands: list[bytes]) -> None:
        self.socket.sendall(b"".join(commands))
        for _ in commands:
            _, reply = self.frame()
            if reply != b"OK":
                sys.exit(f"the node responded with {reply!r}")

    def subscribe(self, topic: str) -> None:
        self.send_ok([f"SUB {topic} work\nRDY {READY_MAX}\n".encode()])


def with_body(line: str, body: bytes = BODY) -> bytes:
    return line.encode() + b"\n" + struct.pack(">i", len(body)) + body


def heap_megabytes() -> float:
    post(0, "/debug/freememory")
    with urllib.request.urlopen(f"http://{address(0, 1)}/stats?format=json") as response:
        return json.load(response)["memory"]["heap_in_use_bytes"] / 1e6


def reminders(_pid: int, count: int = 1_000_000) -> bool:
    """Every reminder has its own key and is set with replace=true, which is the costliest way."""
    post(0, "/topic/apply?topic=reminders", b'{"channels":{"work":{}}}')
    empty = heap_megabytes()
    consumer, publisher = Connection(), Connection()
    consumer.subscribe("reminders")
    at = f"at={int(time.time() + 86_400) * 1000}"
    for first in range(0, count, PIPELINED):
        keys = range(first, min(count, first + PIPELINED))
        publisher.send_ok([with_body(f"PUB reminders key=k{n} {at} replace=true") for n in keys])
        consumer.socket.sendall(b"NOP\n")
    micros: dict[str, list[float]] = {"publish": [], "replace": [], "cancel": []}
    for n in range(2 * SAMPLES):  # the kinds alternate, because the machine's speed drifts
        old = n * count // (2 * SAMPLES)
        for kind, command in (
            ("publish", with_body(f"PUB reminders key=new{n} {at}")),
            ("replace", with_body(f"PUB reminders key=k{old} {at} replace=true")),
            ("cancel", with_body(f"PUB reminders key=k{(old + 1) % count} cancel=true", b"")),
        ):
            begun = time.perf_counter()
            publisher.send_ok([command])
            micros[kind].append((time.perf_counter() - begun) * 1e6)
        consumer.socket.sendall(b"NOP\n")
    means = {kind: statistics.mean(times[SAMPLES:]) for kind, times in micros.items()}
    for kind, times in micros.items():  # the first half is the warm-up
        percentiles = statistics.quantiles(times[SAMPLES:], n=100)
        print(
            f"{kind}: median {percentiles[49]:.0f} us, 99th percentile {percentiles[98]:.0f} us,"
            f" mean {means[kind] / means['publish']:.2f} times that of a publish"
        )
    print(f"heap in use: {empty:.0f} MB without reminders, {heap_megabytes():.0f} MB with {count}")
    return max(means.values()) <= 2 * means["publish"]


def idle_percent(pid: int, seconds: int) -> float:
    """The CPU time in percent of a core, after as long a wait for compilation and passivation."""

    def ticks() -> int:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        return int(fields[11]) + int(fields[12])

    time.sleep(seconds)
    before = ticks()
    time.sleep(seconds)
    return 100 * (ticks() - before) / os.sysconf("SC_CLK_TCK") / seconds


def declare(topics: list[str], each: int, cron: str) -> None:
    declared = {f"s{n}": {"cron": cron, "body": "run"} for n in range(each)}
    for topic in topics:
        body = {"channels": {"work": {}}, "schedules": declared}
        post(0, f"/topic/apply?topic={topic}", json.dumps(body).encode())


def latest_arrival(topic: str, each: int, minute: float) -> float:
    """The seconds from a full minute until a consumer has all of its occurrences."""
    consumer = Connection()
    consumer.subscribe(topic)
    count = 0
    while count < each:
        kind, data = consumer.frame()
        if kind != MESSAGE_FRAME:
            sys.exit(f"the node responded with {data!r}")
        count += struct.unpack(">q", data[:8])[0] >= minute * 1e9
        if each > READY_MAX / 2:
            consumer.socket.sendall(b"FIN " + data[10:26] + b"\n")
    late = time.time() - minute
    post(0, f"/channel/empty?topic={topic}&channel=work")
    return late


def schedules(pid: int, count: int = 10_000, topic_count: int = 10, seconds: int = 90) -> bool:
    """All schedules fire at the same instant, which is the worst case."""
    topics, each = [f"topic{n}" for n in range(topic_count)], count // topic_count
    declare(topics, 0, "")
    without = idle_percent(pid, seconds)
    declare(topics, each, f"0 {(time.gmtime().tm_hour + 12) % 24} * * *")
    waiting = idle_percent(pid, seconds)
    print(f"idle CPU time: {without:.2f}% of a core without schedules, {waiting:.2f}% with {count}")
    declare(topics, each, "* * * * *")
    worst = 0.0
    for _ in range(2):
        minute = ((time.time() + 5) // 60 + 1) * 60
        time.sleep(minute - 4 - time.time())
        with ThreadPoolExecutor(topic_count) as pool:
            late = max(pool.map(latest_arrival, topics, [each] * topic_count, [minute] * topic_count))
        print(f"the last of {count} occurrences arrived after {late:.3f} s", flush=True)
        worst = max(worst, late)
    return worst < 1 and waiting - without <= 1


def main(part: str = "", *sizes: str) -> None:
    measure = {"reminders": reminders, "schedules": schedules}.get(part) or sys.exit(__doc__)
    target = ROOT / "benchmarks" / "target"  # /tmp may be in memory
    target.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target) as work:
        node = start(0, Path(work, "data"))
        try:
            is_met = measure(node.pid, *map(int, sizes))
        finally:
            node.kill()
            node.wait()
    sys.exit(0 if is_met else "a target is missed")


if __name__ == "__main__":
    main(*sys.argv[1:])
