#!/usr/bin/env python3
"""Times the start of a promoted cluster of three nodes, until all partitions accept publishes.

Usage: benchmarks/promotion.py [MEGABYTES [RUNS]], after ./herald build, on an otherwise idle machine.
"""
import http.client
import os
import secrets
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
TOPICS = [f"topic{n}" for n in range(4)]
PARTITIONS = 3
SEEDS = (1, 2, 3)
DEADLINE_SECONDS = 120
ENVIRONMENT = dict(os.environ, HERALD_CLUSTER_SECRET=secrets.token_hex(16))


def address(node: int, port: int) -> str:
    return f"127.0.0.1:{23000 + 20 * node + port}"


def herald(*arguments: object) -> None:
    subprocess.run([ROOT / "herald", *map(str, arguments)], check=True, capture_output=True)


def start(node: int, data: Path, *flags: str) -> subprocess.Popen[bytes]:
    ports = ("tcp", "http", "lookup-tcp", "lookup-http", "console")
    addresses = [f"--{name}-address={address(node, port)}" for port, name in enumerate(ports)]
    command = [ROOT / "herald", "start", f"--data-path={data}", "--broadcast-address=127.0.0.1"]
    with open(f"{data}.log", "wb") as log:
        return subprocess.Popen([*command, *addresses, *flags], stdout=log, stderr=log, env=ENVIRONMENT)


def post(node: int, target: str, body: bytes = b"") -> None:
    """Repeats the request until it succeeds."""
    deadline = time.monotonic() + DEADLINE_SECONDS
    while time.monotonic() < deadline:
        connection = http.client.HTTPConnection(address(node, 1), timeout=DEADLINE_SECONDS)
        try:
            connection.request("POST", target, body)
            if connection.getresponse().status == 200:
                return
        except (OSError, http.client.HTTPException):
            pass
        finally:
            connection.close()
        time.sleep(0.1)
    sys.exit(f"node {node} did not accept {target}")


def back_up(work: Path, megabytes: int) -> None:
    """Stores random messages of 1 kB, which do not compress."""
    node = start(0, work / "original")
    try:
        for topic in TOPICS:
            post(0, f"/topic/create?topic={topic}&partition_num={PARTITIONS}")
            post(0, f"/channel/create?topic={topic}&channel=work")
        for n in range(megabytes):
            lines = b"\n".join(os.urandom(1000).replace(b"\n", b" ") for _ in range(1000))
            post(0, f"/mpub?topic={TOPICS[n % len(TOPICS)]}&partition={n % PARTITIONS}", lines)
        (work / "backup").mkdir()
        herald("backup", work / "backup", f"--server={address(0, 1)}")
    finally:
        node.kill()
        node.wait()


def time_start(backup: Path, site: Path) -> float:
    for node in SEEDS:
        herald("restore", backup, "--promote", f"--data-path={site / str(node)}")
    flags = ["--store=replicated", *(f"--cluster-seed={address(seed, 10)}" for seed in SEEDS)]
    begun = time.monotonic()
    nodes = [start(n, site / str(n), f"--cluster-address={address(n, 10)}", *flags) for n in SEEDS]
    try:
        for topic in TOPICS:
            for partition in range(PARTITIONS):
                post(SEEDS[0], f"/pub?topic={topic}&partition={partition}", b"first")
        return time.monotonic() - begun
    finally:
        for each in nodes:
            each.kill()
            each.wait()


def main(megabytes: int = 1000, runs: int = 3) -> None:
    target = ROOT / "benchmarks" / "target"  # /tmp may be in memory
    target.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target) as work:
        back_up(Path(work), megabytes)
        seconds = []
        for _ in range(runs):
            with tempfile.TemporaryDirectory(dir=work) as site:
                seconds.append(time_start(Path(work, "backup"), Path(site)))
            print(f"{seconds[-1]:.1f} s", flush=True)
        print(f"median with {megabytes} MB: {statistics.median(seconds):.1f} s")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
