"""
Sends numbered messages to a queue with Qpid Proton, and receives them, until it is ended. It sends again what was not
accepted before a failover. Prints `accepted N` and `received N DELIVERY_COUNT`.

    proton-client.py QUEUE USER PASSWORD CA_FILE URL URL
"""
import sys

from proton import Message, SSLDomain
from proton.handlers import MessagingHandler
from proton.reactor import Backoff, Container

queue, user, password, ca_file, *urls = sys.argv[1:]


class Stream(MessagingHandler):
    number = 0
    in_flight = None

    def on_start(self, event):
        domain = None
        if urls[0].startswith("amqps"):
            domain = SSLDomain(SSLDomain.MODE_CLIENT)
            domain.set_trusted_ca_db(ca_file)
            domain.set_peer_authentication(SSLDomain.VERIFY_PEER)
        connection = event.container.connect(
            urls=urls,
            user=user,
            password=password,
            allow_insecure_mechs=True,
            ssl_domain=domain,
            reconnect=Backoff(max_delay=0.2),
        )
        self.sender = event.container.create_sender(connection, queue)
        event.container.create_receiver(connection, queue)
        self.on_timer_task(event)

    def on_timer_task(self, event):
        if self.in_flight is None and self.sender.credit > 0:
            properties = {"_AMQ_DUPL_ID": str(self.number)}
            self.in_flight = self.sender.send(Message(body=self.number, properties=properties))
        event.container.schedule(0.01, self)

    def on_accepted(self, event):
        if event.delivery == self.in_flight:
            print("accepted", self.number, flush=True)
            self.number += 1
            self.in_flight = None

    def on_connection_opened(self, event):
        self.in_flight = None

    def on_message(self, event):
        print("received", event.message.body, event.message.delivery_count, flush=True)


Container(Stream()).run()
