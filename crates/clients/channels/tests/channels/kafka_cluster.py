"""librdkafka's mock cluster on 127.0.0.1. Usage: kafka_cluster.py TOPIC

Prints its brokers as JSON, and the topic's records for each line of standard input.
Each record has the partition that librdkafka's port of the
Java partitioner chooses for its key, as `murmur2`.
"""

import json
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

topic = sys.argv[1]
owner = Producer({"test.mock.num.brokers": 2, "log_level": 0, "partitioner": "murmur2"})
# Requesting a topic's metadata creates it.
partitions = owner.list_topics(topic, timeout=30).topics[topic].partitions
brokers = ",".join(f"{b.host}:{b.port}" for b in owner.list_topics(timeout=30).brokers.values())
print(json.dumps(brokers), flush=True)

for _ in sys.stdin:
    consumer = Consumer(
        {
            "bootstrap.servers": brokers,
            "group.id": "test",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "fetch.wait.max.ms": 10,
        }
    )
    consumer.assign([TopicPartition(topic, number, OFFSET_BEGINNING) for number in partitions])
    records, finished = [], set()
    while len(finished) < len(partitions):
        record = consumer.poll(30)
        if record.error():
            finished.add(record.partition())
        else:
            value = json.loads(record.value())
            records.append({"partition": record.partition(), "key": record.key().decode(), **value})
    consumer.close()
    for found in records:
        owner.produce(
            f"{topic}-reference",
            key=found["key"],
            on_delivery=lambda _, sent, found=found: found.update(murmur2=sent.partition()),
        )
    owner.flush(30)
    print(json.dumps(records), flush=True)
