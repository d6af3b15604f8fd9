"""An order service that needs only the standard library. See docs/guide/python.md."""

import http.client
import json
import os
import signal
import sys
import threading
import time
import urllib.error
import urllib.parse
import urllib.request

CHANNEL = {"topic": "orders-python", "channel": "invoices"}


class Rejected(Exception):
    """A failure that a retry cannot fix."""


class Cluster:
    """Sends requests to one node, and switches to the next if that fails."""

    def __init__(self, addresses):
        self.addresses = addresses
        self.current = 0

    def post(self, path, query, body=b"", headers=None):
        """Retries for up to a minute, so use it only for requests that are safe to repeat."""
        deadline = time.monotonic() + 60
        while True:
            url = f"http://{self.addresses[self.current]}{path}?{urllib.parse.urlencode(query)}"
            try:
                request = urllib.request.Request(url, body, headers or {})
                with urllib.request.urlopen(request, timeout=15) as response:
                    return response.read()
            except (OSError, http.client.HTTPException) as error:
                is_invalid = isinstance(error, urllib.error.HTTPError) and error.code < 500
                if is_invalid or time.monotonic() > deadline:
                    raise
            self.current = (self.current + 1) % len(self.addresses)
            time.sleep(0.2)


def declare(cluster):
    """Creates the topic and its channel. It is idempotent, so every process calls it at startup."""
    declaration = {"channels": {"invoices": {"max-attempts": 8}}}
    cluster.post("/topic/apply", {"topic": "orders-python", "cluster": "true"}, json.dumps(declaration).encode())


def publish(cluster, order, tenant):
    """Publishes an order. It is stored at most once, however often the request is retried."""
    query = {"topic": "orders-python", "key": order["customer"], "header.tenant": tenant}
    cluster.post("/pub", query, json.dumps(order).encode(), {"Idempotency-Key": order["id"]})


def consume(cluster, stop, charge):
    """Calls charge(order, tenant) for each order until the event `stop` is set.

    Delivery is at least once, so charge must be idempotent.
    """
    while not stop.is_set():
        batch = json.loads(cluster.post("/channel/receive", {**CHANNEL, "wait": "2s"}))
        for message in batch["messages"]:
            try:
                charge(parse(message["body"]), message.get("headers", {}).get("tenant"))
            except Rejected as failure:
                respond(cluster, "requeue", message, dead=str(failure))
            except Exception as failure:
                respond(cluster, "requeue", message, reason=repr(failure), delay=f"{message['attempts']}s")
            else:
                respond(cluster, "finish", message)


def parse(body):
    try:
        return json.loads(body)
    except ValueError:
        raise Rejected("not an order") from None


def respond(cluster, action, message, **options):
    try:
        cluster.post(f"/channel/{action}", {**CHANNEL, "receipt": message["receipt"], **options})
    except urllib.error.HTTPError as error:
        if error.code != 404:  # after a timeout or a failover, the message is redelivered
            raise


def charge(order, tenant):
    """Stands in for a payment provider."""
    if order["cents"] <= 0:
        raise Rejected("the amount must be positive")
    print(f"charged {order['customer']} {order['cents']} cents for {order['id']} in {tenant}", flush=True)


def main(args):
    cluster = Cluster(os.environ.get("BROKER_HTTP", "127.0.0.1:4151").split(","))
    if len(args) == 4 and args[0] == "place":
        declare(cluster)
        publish(cluster, {"id": args[1], "customer": args[2], "cents": int(args[3])}, "shop")
        print("placed", args[1])
    elif args == ["bill"]:
        declare(cluster)
        stop = threading.Event()
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, lambda *_: stop.set())
        consume(cluster, stop, charge)
    else:
        sys.exit("usage: orders.py place ID CUSTOMER CENTS | orders.py bill")


if __name__ == "__main__":
    main(sys.argv[1:])
