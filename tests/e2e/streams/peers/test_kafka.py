"""`tagma stream kafka` and the Kafka channel, compared with librdkafka on the same broker."""

import itertools
import json
import ssl
import unittest
from urllib.request import urlopen

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from kafka_broker import PASSWORD, USERNAME, Broker, Log, batch
from server import DIRECTORY, TIMEOUT, Server, free_address, main, wait_until

server = Server()
topics = (f"t{number}" for number in itertools.count())
CA = f"--broker-ca={DIRECTORY}/ca.crt"


def setUpModule():
    (DIRECTORY / "password").write_text(PASSWORD + "\n")
    server.start("--channel-hosts=127.0.0.1", f"--channel-secret-dirs={DIRECTORY}")
    server.apply("identifier: who")


def row(number):
    return json.dumps({"who": "c1", "n": number}).encode()


def tls():
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=DIRECTORY / "ca.crt")
    context.load_cert_chain(DIRECTORY / "broker.crt", DIRECTORY / "broker.key")
    return context


def sasl(mechanism):
    return [CA, f"--sasl-mechanism={mechanism}", f"--sasl-username={USERNAME}"]


class Kafka(unittest.TestCase):
    def setUp(self):
        self.name = next(topics)
        self.log = Log(self.name)
        table = "kind: events\nidentifiers: {who: who}\ncolumns: {n: int}"
        server.apply(f"table: {self.name}\n{table}")

    def broker(self, **settings):
        broker = Broker(self.log, **settings)
        self.addCleanup(broker.stop)
        return broker

    def stream(self, broker, *flags):
        names = [f"--topic={self.name}", f"--table={self.name}"]
        return ["stream", "kafka", f"--brokers={broker.address}", *names, *flags]

    def loaded(self):
        return [row["n"] for row in server.sql(f"SELECT n FROM {self.name} ORDER BY n")]

    def librdkafka_reads(self, broker, key="n"):
        settings = {"bootstrap.servers": broker.address, "group.id": "g", "check.crcs": True}
        settings |= {"enable.auto.commit": False, "enable.partition.eof": True}
        if broker.mechanism:
            settings |= {"security.protocol": "SASL_SSL", "sasl.mechanism": broker.mechanism}
            settings |= {"sasl.username": USERNAME, "sasl.password": PASSWORD}
            settings["ssl.ca.location"] = str(DIRECTORY / "ca.crt")
        consumer, values = Consumer(settings | {"fetch.wait.max.ms": 10}), []
        consumer.assign([TopicPartition(self.name, 0, 0)])
        while not (message := consumer.poll(TIMEOUT)).error():
            values.append(json.loads(message.value())[key])
        consumer.close()
        self.assertEqual(message.error().code(), KafkaError._PARTITION_EOF)
        return values

    def produce(self, broker, number, codec="none", headers=()):
        producer = Producer({"bootstrap.servers": broker.address, "compression.type": codec})
        producer.produce(self.name, row(number) + b" " * 500, headers=list(headers))
        self.assertEqual(producer.flush(TIMEOUT), 0)

    def test_every_compression_codec(self):
        broker = self.broker()
        for number, codec in enumerate(["none", "gzip", "snappy", "lz4", "zstd"]):
            self.produce(broker, number, codec)
        self.assertEqual([data[22] & 7 for _, data in self.log.batches], [0, 1, 2, 3, 4])
        server.call(*self.stream(broker, "--until-end"))
        self.assertEqual(self.loaded(), [0, 1, 2, 3, 4])

    def test_a_null_header_value(self):
        broker = self.broker()
        self.produce(broker, 1, headers=[("trace", None)])
        self.assertEqual(server.call(*self.stream(broker, "--until-end"))["rows"], 1)

    def test_only_committed_messages_are_loaded(self):
        broker, log = self.broker(), self.log
        for number, producer in enumerate([7, 8, 7]):
            log.transact(producer, row(number))
        log.append(batch(row(3), gap=2))
        log.finish(7, commit=False)
        log.transact(7, row(4))
        log.finish(8, commit=True)
        log.finish(7, commit=True)
        log.transact(8, row(5))
        log.finish(8, commit=False)
        log.append(batch(row(6)))
        self.assertEqual(self.librdkafka_reads(broker), [1, 3, 4, 6])
        # Smaller fetches start inside a transaction, and end inside a batch.
        for runs, log.fetch_bytes in enumerate([1 << 20, 200, 1], 1):
            server.call(*self.stream(broker, "--until-end", f"--cluster=c{runs}"))
            self.assertEqual(self.loaded(), sorted([1, 3, 4, 6] * runs))

    def test_until_end_on_a_transactional_topic_that_is_being_written(self):
        class BusyLog(Log):
            def listed_end(self, committed_only):
                end = self.visible_end(committed_only)
                self.finish(7, commit=True)
                self.transact(7, row(self.end))
                return end

        self.log = BusyLog(self.name)
        self.log.transact(7, row(0))
        broker = self.broker()
        for position, numbers in [(0, []), (2, [0]), (4, [0, 2])]:
            report = server.call(*self.stream(broker, "--until-end"))
            self.assertEqual(report["partitions"][0]["position"], position)
            self.assertEqual(self.loaded(), numbers)

    def test_every_broker_address_changes(self):
        bootstrap, leader = self.broker(), self.broker()
        self.log.append(batch(row(1)))
        process, _ = server.spawn(*self.stream(bootstrap))
        self.addCleanup(process.kill)
        wait_until(lambda: self.loaded() == [1])
        self.broker()
        leader.stop()
        bootstrap.disconnect()
        self.log.append(batch(row(2)))
        wait_until(lambda: self.loaded() == [1, 2])

    def test_errors_are_logged_and_counted_and_a_permanent_one_stops_the_stream(self):
        broker, address = self.broker(), free_address()

        def metric(name):
            with urlopen(f"http://{address}/metrics") as page:
                return float(page.read().decode().split(f"\ntagma_stream_{name} ")[1].split()[0])

        self.log.fetch_error = 56
        process, output = server.spawn(*self.stream(broker, f"--metrics={address}"))
        wait_until(lambda: output.read_text().count("KafkaStorageError") >= 2)
        self.assertGreaterEqual(metric("errors_total"), 1)
        self.assertEqual(metric("failing"), 1)
        self.log.fetch_error = 0
        wait_until(lambda: metric("failing") == 0)
        self.log.fetch_error = 9999
        self.assertNotEqual(process.wait(TIMEOUT), 0)
        self.assertIn("9999", output.read_text())

    def test_the_retry_delay_grows(self):
        self.log.append(batch(row(1)))
        self.log.fetch_error = 56
        process, _ = server.spawn(*self.stream(self.broker()))
        self.addCleanup(process.kill)
        times = self.log.fetch_times
        wait_until(lambda: len(times) >= 5)
        # The delays are 0.1, 0.2, 0.4 and 0.8 s. A slow machine only makes them longer.
        self.assertGreater(times[4] - times[3], 0.7)

    def test_a_corrupt_batch_stops_the_stream_and_loses_no_position(self):
        broker = self.broker()
        for number in range(3):
            self.log.append(batch(row(number)))
        after, intact = self.log.batches[1]
        self.log.batches[1] = after, intact.replace(b"c1", b"c2")
        self.assertIn("at offset 1", server.error(*self.stream(broker)))
        self.log.batches[1] = after, intact
        server.call(*self.stream(broker, "--until-end"))
        self.assertEqual(self.loaded(), [0, 1, 2])

    def test_sasl_over_tls(self):
        for number, mechanism in enumerate(["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]):
            broker = self.broker(tls=tls(), mechanism=mechanism)
            self.log.append(batch(row(number)))
            expected = self.librdkafka_reads(broker)
            command = self.stream(broker, "--until-end", *sasl(mechanism))
            error = server.error(*command, TAGMA_KAFKA_PASSWORD="mistyped")
            self.assertIn("check the username and password", error)
            self.assertNotIn("mistyped", error)
            broker.session_ms, broker.logins = 1, 0
            server.call(*command, f"--sasl-password-file={DIRECTORY}/password")
            self.assertEqual(self.loaded(), expected)
            self.assertGreater(broker.logins, 1, "an expired session is not reused")

    def test_a_client_certificate(self):
        context = tls()
        context.verify_mode = ssl.CERT_REQUIRED
        self.log.append(batch(row(1)))
        command = self.stream(self.broker(tls=context), "--until-end", CA)
        self.assertIn("TLS", server.error(*command))
        pair = [f"--broker-cert={DIRECTORY}/client.crt", f"--broker-key={DIRECTORY}/client.key"]
        self.assertEqual(server.call(*command, *pair)["rows"], 1)

    def test_a_wrong_setting_is_named(self):
        secure = self.broker(tls=tls(), mechanism="SCRAM-SHA-512")
        password = f"--sasl-password-file={DIRECTORY}/password"
        self.log.topic = b"another"
        cases = [
            ([], "TLS"),
            (["--broker-tls"], "check the TLS CA"),
            ([CA], "SASL settings"),
            ([*sasl("plain"), password], "offers [SCRAM-SHA-512]"),
            (sasl("plain"), "--sasl-password-file"),
            ([*sasl("scram-sha-512"), password], "does not exist"),
            (["--brokers=no-port"], "HOST:PORT"),
        ]
        started = [(server.spawn(*self.stream(secure, *flags)), text) for flags, text in cases]
        for (process, output), text in started:
            self.assertNotEqual(process.wait(TIMEOUT), 0)
            self.assertIn(text, output.read_text())

    def test_the_channel_uses_tls_and_sasl(self):
        self.log.append(batch(row(1)))
        server.call(*self.stream(self.broker(), "--until-end"))
        self.log = Log(self.name)
        broker = self.broker(tls=tls(), mechanism="SCRAM-SHA-256")
        settings = {"brokers": broker.address, "topic": self.name, "username": USERNAME}
        settings |= {"sasl_mechanism": "scram-sha-256", "password": f"file:{DIRECTORY}/password"}
        settings["tls_ca"] = f"file:{DIRECTORY}/ca.crt"
        server.apply(f"channel: out\nkind: kafka\nsettings: {json.dumps(settings)}")
        server.call("channel", "test", "out")
        server.call("deliver", "TRUE", "--channel=out", "--set=all")
        wait_until(lambda: self.log.batches)
        self.assertEqual(self.librdkafka_reads(broker, "event"), ["entered"])


if __name__ == "__main__":
    main()
