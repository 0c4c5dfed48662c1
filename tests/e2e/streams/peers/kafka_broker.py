"""A Kafka broker double on loopback, for one topic with one partition.

It has what librdkafka's mock cluster lacks: TLS, SASL, aborted transactions and a changing address.
The tests check it with librdkafka's own producer and consumer.
"""

import contextlib
import hashlib
import hmac
import io
import re
import socket
import socketserver
import ssl
import threading
import time
from base64 import b64decode, b64encode
from collections.abc import Generator
from struct import calcsize, pack, unpack, unpack_from

USERNAME, PASSWORD = "tagma", "p@ss, wörd"
PRODUCE, FETCH, LIST_OFFSETS, METADATA, HANDSHAKE, API_VERSIONS = 0, 1, 2, 3, 17, 18
FIND_COORDINATOR, AUTHENTICATE = 10, 36
# librdkafka enables some codecs only if it sees old versions and FindCoordinator.
VERSIONS = {PRODUCE: 7, FETCH: 11, LIST_OFFSETS: 2, METADATA: 4, FIND_COORDINATOR: 0}
VERSIONS |= {HANDSHAKE: 1, API_VERSIONS: 0, AUTHENTICATE: 1}
TRANSACTIONAL, CONTROL, ZSTD = 0x10, 0x20, 4
NULL = pack(">h", -1)


class Reader(io.BytesIO):
    def numbers(self, layout: str) -> tuple[int, ...]:
        return unpack(">" + layout, self.read(calcsize(">" + layout)))

    def sized(self, width: str = "h") -> bytes:
        return self.read(max(self.numbers(width)[0], 0))


def sized(data: bytes, width: str = "h") -> bytes:
    return pack(">" + width, len(data)) + data


def array(*items: bytes) -> bytes:
    return pack(">i", len(items)) + b"".join(items)


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 * (crc & 1))
    return crc ^ 0xFFFFFFFF


def batch(
    value: bytes, key: bytes = b"", flags: int = 0, producer: int = -1, gap: int = 0
) -> bytes:
    """One record of less than 64 bytes, followed by `gap` offsets that compaction has removed."""
    record = bytes([0, 0, 0, 2 * len(key), *key, 2 * len(value), *value, 0])
    body = pack(">hiqqqhiiB", flags, gap, 0, 0, producer, 0, 0, 1, 2 * len(record)) + record
    return bytes(8) + sized(pack(">ibI", 0, 2, crc32c(body)) + body, "i")


class Log:
    """The partition, which several brokers can share."""

    def __init__(self, topic: str) -> None:
        self.topic = topic.encode()
        self.batches: list[tuple[int, bytes]] = []
        self.end = 0
        self.open: dict[int, int] = {}
        self.aborted: list[tuple[int, int, int]] = []
        self.leader_port = 0
        self.fetch_error = 0
        self.fetch_bytes = 1 << 20
        self.fetch_times: list[float] = []
        self.changed = threading.Condition()

    def append(self, data: bytes) -> int:
        with self.changed:
            first = self.end
            self.end += unpack_from(">i", data, 23)[0] + 1
            self.batches.append((self.end, pack(">q", first) + data[8:]))
            self.changed.notify_all()
            return first

    def transact(self, producer: int, value: bytes) -> None:
        self.open.setdefault(producer, self.end)
        self.append(batch(value, flags=TRANSACTIONAL, producer=producer))

    def finish(self, producer: int, commit: bool) -> None:
        with self.changed:
            marker = batch(bytes(6), pack(">hh", 0, commit), TRANSACTIONAL | CONTROL, producer)
            first, last = self.open.pop(producer), self.append(marker)
            if not commit:
                self.aborted.append((producer, first, last))

    def visible_end(self, committed_only: int) -> int:
        return min([self.end, *self.open.values()]) if committed_only else self.end

    def listed_end(self, committed_only: int) -> int:
        return self.visible_end(committed_only)


def scram(digest: str, first: bytes) -> Generator[bytes, bytes, bytes | None]:
    """The server's side of RFC 5802. Like Kafka, it accepts only the `n` channel binding flag."""
    parsed = re.fullmatch(rb"n,,(n=([^,]+),r=([^,]+))", first)
    if not parsed or parsed[2] != USERNAME.encode():
        return None
    challenge = b"r=" + parsed[3] + b"server,s=" + b64encode(b"salt") + b",i=4096"
    final, proof = (yield challenge).split(b",p=")
    transcript = b",".join([parsed[1], challenge, final])
    salted = hashlib.pbkdf2_hmac(digest, PASSWORD.encode(), b"salt", 4096)
    key = hmac.digest(salted, b"Client Key", digest)
    signature = hmac.digest(hashlib.new(digest, key).digest(), transcript, digest)
    if b64decode(proof) != bytes(a ^ b for a, b in zip(key, signature, strict=True)):
        return None
    server_key = hmac.digest(salted, b"Server Key", digest)
    return b"v=" + b64encode(hmac.digest(server_key, transcript, digest))


class Broker(socketserver.ThreadingTCPServer):
    """A broker on a free port, which becomes the partition's leader."""

    daemon_threads = True

    def __init__(self, log: Log, tls: ssl.SSLContext | None = None, mechanism: str = "") -> None:
        super().__init__(("127.0.0.1", 0), Session)
        self.log, self.tls, self.mechanism = log, tls, mechanism
        self.session_ms = 0
        self.logins = 0
        self.epoch = 0
        log.leader_port = self.server_address[1]
        self.address = f"127.0.0.1:{log.leader_port}"
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def disconnect(self) -> None:
        """Makes the open connections close instead of responding."""
        self.epoch += 1

    def stop(self) -> None:
        self.shutdown()
        self.server_close()
        self.disconnect()


class Session(socketserver.BaseRequestHandler):
    server: Broker

    def handle(self) -> None:
        self.log = self.server.log
        self.is_authenticated = not self.server.mechanism
        self.exchange: Generator[bytes, bytes, bytes | None] | None = None
        tls, plain = self.server.tls, self.request
        with (
            contextlib.suppress(OSError),
            tls.wrap_socket(plain, server_side=True) if tls else plain as connection,
        ):
            self.serve(connection)

    def serve(self, connection: socket.socket) -> None:
        stream, epoch = connection.makefile("rb"), self.server.epoch
        while 0 < (length := int.from_bytes(stream.read(4))) < 100 << 20:
            request = Reader(stream.read(length))
            key, self.version, correlation = request.numbers("hhi")
            request.sized()
            handlers = {API_VERSIONS: self.versions, HANDSHAKE: self.handshake}
            handlers[AUTHENTICATE] = self.authenticate
            if self.is_authenticated:
                handlers |= {METADATA: self.metadata, LIST_OFFSETS: self.offsets}
                handlers |= {FETCH: self.fetch, PRODUCE: self.produce}
                handlers[FIND_COORDINATOR] = self.no_coordinator
            if key not in handlers:
                return
            response = handlers[key](request)
            if self.server.epoch != epoch:
                return
            connection.sendall(sized(pack(">i", correlation) + response, "i"))

    def versions(self, request: Reader) -> bytes:
        ranges = (pack(">hhh", key, 0, highest) for key, highest in VERSIONS.items())
        return pack(">h", 35 if self.version else 0) + array(*ranges)

    def no_coordinator(self, request: Reader) -> bytes:
        return pack(">hihi", 15, -1, 0, -1)

    def handshake(self, request: Reader) -> bytes:
        offered = self.server.mechanism.encode()
        return pack(">h", 0 if request.sized() == offered else 33) + array(sized(offered))

    def authenticate(self, request: Reader) -> bytes:
        message, mechanism = request.sized("i"), self.server.mechanism
        reply: bytes | None
        try:
            if mechanism == "PLAIN":
                self.is_authenticated = message == f"\0{USERNAME}\0{PASSWORD}".encode()
                reply = b"" if self.is_authenticated else None
            elif self.exchange:
                reply = self.exchange.send(message)
            else:
                self.exchange = scram("sha" + mechanism[-3:], message)
                reply = next(self.exchange)
        except StopIteration as finished:
            reply, self.is_authenticated = finished.value, finished.value is not None
        self.server.logins += self.is_authenticated
        error = pack(">h", 58) + sized(b"invalid credentials") if reply is None else bytes(2) + NULL
        return error + sized(reply or b"", "i") + pack(">q", self.server.session_ms)

    def metadata(self, request: Reader) -> bytes:
        node, count = pack(">i", 1), request.numbers("i")[0]
        names = [self.log.topic] if count < 0 else [request.sized() for _ in range(count)]
        broker = node + sized(b"127.0.0.1") + pack(">i", self.log.leader_port) + NULL
        partition = pack(">hi", 0, 0) + node + array(node) + array(node)
        topics = (
            pack(">h", 0) + sized(name) + b"\0" + array(partition)
            if name == self.log.topic
            else pack(">h", 3) + sized(name) + b"\0" + array()
            for name in names
        )
        return bytes(4) + array(broker) + sized(b"double") + node + array(*topics)

    def of_partition(self, error: int, fields: bytes) -> bytes:
        return array(sized(self.log.topic) + array(pack(">ih", 0, error) + fields))

    def offsets(self, request: Reader) -> bytes:
        _, isolation, _ = request.numbers("ibi")
        request.sized()
        offset = 0 if request.numbers("iiq")[2] == -2 else self.log.listed_end(isolation)
        return bytes(4) + self.of_partition(0, pack(">qq", -1, offset))

    def produce(self, request: Reader) -> bytes:
        request.sized()
        request.numbers("hii")
        request.sized()
        request.numbers("ii")
        first = self.log.append(request.sized("i"))
        return self.of_partition(0, pack(">qqq", first, -1, 0)) + bytes(4)

    def fetch(self, request: Reader) -> bytes:
        """Versions 4 and 11. Like Kafka, it sends no zstd to a client of version 4."""
        log, is_old = self.log, self.version == 4
        log.fetch_times.append(time.monotonic())
        _, wait_ms, _, _, isolation, *_ = request.numbers("iiiibi" if is_old else "iiiibiii")
        request.sized()
        offset = request.numbers("iiq" if is_old else "iiiq")[-1]
        with log.changed:
            log.changed.wait_for(lambda: log.visible_end(isolation) > offset, wait_ms / 1000)
            end = log.visible_end(isolation)
            batches = [data for after, data in log.batches if offset < after <= end]
            aborted = [
                pack(">qq", who, first) for who, first, last in log.aborted if last >= offset
            ]
            ends = pack(">qq", log.end, log.visible_end(True))
        error = 76 if is_old and any(data[22] & 7 == ZSTD for data in batches) else log.fetch_error
        limit = max(log.fetch_bytes, len(batches[0])) if batches and not error else 0
        records = sized(b"".join(batches)[:limit], "i")
        if is_old:
            return bytes(4) + self.of_partition(error, ends + array(*aborted) + records)
        fields = ends + bytes(8) + array(*aborted) + pack(">i", -1) + records
        return bytes(10) + self.of_partition(error, fields)
