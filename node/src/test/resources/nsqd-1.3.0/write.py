"""Writes the fixtures with a real nsqd: python3 write.py /path/to/nsqd

The committed files come from an unmodified nsqd 1.3.0 with go-diskqueue 1.1.0. "first" is its data
directory after a clean stop, and "second" is the same directory after another run. Git cannot check
out a colon on every system, so the names of the files have a plus sign in its place.
"""
import json, pathlib, shutil, socket, struct, subprocess, sys, tempfile, time, urllib.request

HERE = pathlib.Path(__file__).parent
DATA = tempfile.mkdtemp()


def http(path, body=b""):
    return urllib.request.urlopen("http://127.0.0.1:34151" + path, body).read()


def start(file_bytes):
    nsqd = subprocess.Popen(
        [sys.argv[1], "--data-path", DATA, "--tcp-address=127.0.0.1:34150",
         "--http-address=127.0.0.1:34151", "--mem-queue-size=4", f"--max-bytes-per-file={file_bytes}"])
    time.sleep(1)
    return nsqd


def stop(nsqd, name):
    print(name, json.dumps([(topic["topic_name"], topic["depth"], [
        (each["channel_name"], each["depth"], each["in_flight_count"], each["deferred_count"])
        for each in topic["channels"]]) for topic in json.loads(http("/stats?format=json", None))["topics"]]))
    nsqd.terminate()
    nsqd.wait()
    shutil.rmtree(HERE / name, ignore_errors=True)
    (HERE / name).mkdir()
    for file in pathlib.Path(DATA).iterdir():
        shutil.copyfile(file, HERE / name / file.name.replace(":", "+"))


def create(topic, *channels):
    http(f"/topic/create?topic={topic}")
    for channel in channels:
        http(f"/channel/create?topic={topic}&channel={channel}")


def publish(topic, first, last):
    for number in range(first, last + 1):
        http(f"/pub?topic={topic}", f"{topic} {number}".encode())
        time.sleep(0.02)


def consume(topic, channel, count, finishes=lambda number: True, defers=()):
    """Receives count messages. Those that it neither finishes nor defers stay in flight."""
    client = socket.create_connection(("127.0.0.1", 34150))
    client.sendall(f"  V2SUB {topic} {channel}\nRDY {count}\n".encode())
    stream = client.makefile("rb")
    frames = [stream.read(struct.unpack(">i", stream.read(4))[0]) for _ in range(count + 1)]
    client.sendall(b"RDY 0\n")
    for frame in frames[1:]:
        number = int(frame[30:].split()[1])
        if number in defers:
            client.sendall(b"REQ %s 600000\n" % frame[14:30])
        elif finishes(number):
            client.sendall(b"FIN %s\n" % frame[14:30])
    time.sleep(0.3)
    return client


nsqd = start(500)
create("orders", "audit", "billing", "idle", "mail")
http("/channel/pause?topic=orders&channel=audit")
publish("orders", 1, 18)
clients = [consume("orders", "billing", 18, lambda number: number not in (3, 17), defers=[9]),
           consume("orders", "idle", 18), consume("orders", "mail", 18)]
publish("orders", 19, 30)
clients.append(consume("orders", "idle", 12))
create("payments", "bank", "watch%23ephemeral")
publish("payments", 1, 3)
http("/topic/pause?topic=payments")
publish("payments", 4, 9)
publish("logs", 1, 7)
create("unused")
stop(nsqd, "first")

nsqd = start(2000)
clients = [consume("orders", "mail", 12)]
publish("orders", 31, 33)
http("/topic/delete?topic=logs")
time.sleep(0.3)
publish("logs", 11, 19)
stop(nsqd, "second")
