"""Sends each line of its input to the queue `notes`, and prints what arrives there. Follows a failover."""
import sys
import threading
import time
import uuid

import stomp
from stomp.exception import StompException

addresses = sys.argv[1:] or ["127.0.0.1:61613", "127.0.0.1:61623"]
servers = [(host, int(port)) for host, port in (one.rsplit(":", 1) for one in addresses)]
unconfirmed = {}  # The texts without a receipt, by their ID.


class Listener(stomp.ConnectionListener):
    def __init__(self, connection):
        self.connection = connection
        self.ended = threading.Event()

    def on_receipt(self, frame):
        print("stored", unconfirmed.pop(frame.headers["receipt-id"], ""), flush=True)

    def on_message(self, frame):
        print("received", frame.body, flush=True)
        self.connection.ack(frame.headers["ack"])

    def on_error(self, frame):
        print(frame.headers["message"], file=sys.stderr)
        # The server would refuse this message again.
        unconfirmed.pop(frame.headers.get("receipt-id"), None)

    def on_receiver_loop_completed(self, frame):
        self.ended.set()


def read_lines():
    for line in sys.stdin:
        unconfirmed[str(uuid.uuid4())] = line.rstrip("\n")


def run_connection():
    connection = stomp.Connection12(servers, heartbeats=(4000, 4000), timeout=10)
    listener = Listener(connection)
    connection.set_listener("", listener)
    connection.connect()  # With users: connect("ann", password)
    connection.subscribe("/queue/notes", id="1", ack="client-individual")
    sent = {}
    while not listener.ended.wait(0.02):
        waiting = dict(unconfirmed)
        for key, text in waiting.items():
            if key not in sent:
                connection.send("/queue/notes", text, "text/plain", {"receipt": key, "_AMQ_DUPL_ID": key})
        sent = waiting


threading.Thread(target=read_lines, daemon=True).start()
while True:
    try:
        run_connection()
    except (StompException, OSError):
        pass
    time.sleep(0.2)
