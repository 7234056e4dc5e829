"""Sends a task for each line of its input, and prints what its worker does. Follows a failover."""
import os
import sys

from celery import Celery

addresses = os.environ.get("SERVERS", "127.0.0.1:5672 127.0.0.1:5673").split()
app = Celery("celery_tasks", broker=[f"amqp://{address}" for address in addresses])
# Without confirms, a task that is sent just before a failover can be lost.
app.conf.broker_transport_options = {"confirm_publish": True}
# Without this, a task is lost if its worker dies in the middle of it.
app.conf.task_acks_late = True
# By default, Celery gives up a send after less than a second.
app.conf.task_publish_retry_policy = {"max_retries": 100, "interval_start": 0, "interval_step": 0.1, "interval_max": 0.5}


@app.task(name="ship")
def ship(order):
    os.write(1, f"shipped {order}\n".encode())


if __name__ == "__main__":
    if sys.argv[1:] == ["worker"]:
        app.worker_main(["--quiet", "worker", "--pool", "threads"])
    for line in sys.stdin:
        # An order that ends with "later" waits for two seconds.
        ship.apply_async([line.strip()], countdown=2 if line.strip().endswith("later") else None)
        print("stored", line.strip(), flush=True)
