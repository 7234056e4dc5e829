# Qpid Proton for Python (AMQP 1.0): sends one message, and prints every message of the queue "reports", also after a failover.
# python3 examples/proton-python.py [host:port ...]
import sys
from proton import Message
from proton.handlers import MessagingHandler
from proton.reactor import Backoff, Container

urls = ["amqp://" + one for one in sys.argv[1:] or ["127.0.0.1:5672", "127.0.0.1:5673"]]


class Handler(MessagingHandler):
    def on_start(self, event):
        container = event.container
        connection = container.connect(urls=urls, heartbeat=5, reconnect=Backoff(max_delay=0.2))
        container.create_receiver(connection, "queue://reports")
        container.create_sender(connection, "queue://reports").send(Message(body="hello from Proton", durable=True))

    def on_message(self, event):
        body = event.message.body
        # Text from MQTT arrives as bytes.
        print(body if isinstance(body, str) else bytes(body).decode(), flush=True)


container = Container(Handler())
container.container_id = "proton-python"
container.run()
