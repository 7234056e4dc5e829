# Paho for Python: sends one message, and prints every message of plant/#, also after a failover.
# python3 examples/paho-python.py [host:port ...]
import itertools, socket, sys, time
import paho.mqtt.client as mqtt

addresses = [one.rsplit(":", 1) for one in sys.argv[1:] or ["127.0.0.1:1883", "127.0.0.1:1884"]]


def on_subscribe(client, *_):
    client.on_subscribe = None  # only the first time
    client.publish("plant/pump", "hello from Paho for Python", qos=1)


# The pair keeps the subscription and its messages while the client is away.
client = mqtt.Client(client_id="paho-python", clean_session=False)
client.connect_timeout = 2  # Paho 1.6 ignores this, and waits 5 s
client.on_connect = lambda client, *_: client.subscribe("plant/#", qos=1)
client.on_subscribe = on_subscribe
client.on_message = lambda _client, _data, message: print(message.topic, message.payload.decode(), flush=True)

for host, port in itertools.cycle(addresses):
    try:
        socket.create_connection((host, int(port)), timeout=2).close()
        client.connect(host, int(port), keepalive=5)
    except OSError:
        time.sleep(1)
        continue
    while client.loop() == mqtt.MQTT_ERR_SUCCESS:
        pass
