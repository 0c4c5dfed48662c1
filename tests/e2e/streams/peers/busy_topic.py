"""A topic `clicks` on librdkafka's mock cluster that receives numbered messages without a pause.

Prints the brokers. After a line of standard input, it stops writing and prints the number of
messages. The brokers run until standard input ends.
"""

import json
import select
import sys

from confluent_kafka import Producer

# The mock returns one batch per fetch, so a reader cannot keep up with batches of one message.
producer = Producer(
    {"test.mock.num.brokers": 2, "log_level": 0, "enable.idempotence": True, "linger.ms": 500}
)
partitions = len(producer.list_topics("clicks", timeout=30).topics["clicks"].partitions)
brokers = producer.list_topics(timeout=30).brokers.values()
print(json.dumps([f"{broker.host}:{broker.port}" for broker in brokers]), flush=True)
sent = 0
while not select.select([sys.stdin], [], [], 0.005)[0]:
    sent += 1
    message = json.dumps({"card": f"c{sent % 100}", "n": sent}).encode()
    producer.produce("clicks", message, partition=sent % partitions)
    producer.poll(0)
assert producer.flush(60) == 0
print(sent, flush=True)
sys.stdin.read()
