import json
import os
import subprocess
import threading
import unittest
import urllib.request

import orders


class OrdersTest(unittest.TestCase):
    def setUp(self):
        """Starts a temporary broker. HERALD is the path of the herald command."""
        herald = os.environ.get("HERALD", "../../herald")
        broker = subprocess.Popen([herald, "start", "--test"], stdout=subprocess.PIPE)
        self.addCleanup(broker.communicate)
        self.addCleanup(broker.terminate)
        self.address = json.loads(broker.stdout.readline())["http_address"]

    def test_orders_are_charged_once_or_dead_lettered(self):
        cluster = orders.Cluster([self.address])
        orders.declare(cluster)
        for id in ["good", "good", "flaky", "bad"]:
            orders.publish(cluster, {"id": id, "customer": "José", "cents": 100}, "shop")

        calls = []
        stop = threading.Event()
        timeout = threading.Timer(120, stop.set)
        timeout.start()
        self.addCleanup(timeout.cancel)

        def charge(order, tenant):
            is_retry = f"{tenant}/{order['id']}" in calls
            calls.append(f"{tenant}/{order['id']}")
            if order["id"] == "bad":
                raise orders.Rejected("card expired")
            if order["id"] == "flaky" and not is_retry:
                raise ConnectionError("the bank is down")
            if order["id"] == "flaky":
                stop.set()  # the retry is the last delivery

        orders.consume(cluster, stop, charge)

        self.assertEqual(sorted(calls), ["shop/bad", "shop/flaky", "shop/flaky", "shop/good"])
        url = f"http://{self.address}/channel/peek?topic=orders-python&channel=invoices&state=dead"
        with urllib.request.urlopen(url) as response:
            dead = json.load(response)["messages"]
        self.assertEqual([(each["key"], each["reason"]) for each in dead], [("José", "card expired")])
