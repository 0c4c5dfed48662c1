"""Query and write load through the client Service, which checks every answer.

The client is plain grpcio over TLS with a token. Queries get only the retries of a standard gRPC
service config. Each written row creates one person, so every count has exactly one right value at
its log index.
"""

import bisect
import contextlib
import datetime
import functools
import itertools
import json
import sys
import tempfile
import threading
import time
import zoneinfo
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from common import ROOT, Failure, expect, expect_equal, run
from demo import AS_OF, TIME_ZONE, Cli
from release import Release

DEFINITIONS = """\
identifier: probe_id
normalize: trim
---
table: probes
kind: events
time: written_at
identifiers: {probe_id: probe_id}
columns: {written_at: timestamp, serial: int}
"""
WRITTEN = "EXISTS (SELECT 1 FROM probes)"
ROWS_PER_WRITE = 5
RETRY_POLICY = {
    "maxAttempts": 5,
    "initialBackoff": "0.2s",
    "maxBackoff": "2s",
    "backoffMultiplier": 2,
    "retryableStatusCodes": ["UNAVAILABLE"],
}
DEADLINE_SECONDS = 30
# A connection stays with one pod. With this many, nearly every coordinator gets one.
READERS, CONNECTIONS_PER_READER = 2, 6
PAUSE_SECONDS = 0.15
COUNT = "tagma.segment.v1.SegmentService.Count"
INGEST = "tagma.ingest.v1.IngestService"


@dataclass
class Expected:
    """What the cluster must contain. Kept in a file between runs of single steps."""

    people: int
    """The number of people in the demo."""
    counts: dict[str, int]
    """The counts of the demo's segments, by expression."""
    rows: int = 0
    """The number of acknowledged rows; their serial numbers start at 1."""

    @staticmethod
    def read(path: Path) -> "Expected":
        expect(path.exists(), "this step needs the steps `install` and `demo`")
        return Expected(**json.loads(path.read_text()))

    def write(self, path: Path) -> None:
        path.write_text(json.dumps(asdict(self)))

    def check(self, tagma: Cli) -> None:
        """Checks that each acknowledged row exists exactly once, and that nothing else changed."""
        columns = "count(*) AS n, count(DISTINCT serial) AS different, max(serial) AS last"
        found = tagma("sql", f"SELECT {columns} FROM probes", "--linearizable")["rows"][0]
        expect_equal([value or 0 for value in found.values()], [self.rows] * 3, "written rows")
        expect_equal(tagma.count("TRUE"), self.people + self.rows, "people")
        counts = {expression: tagma.count(expression) for expression in self.counts}
        expect_equal(counts, self.counts, "segment counts")


@functools.cache
def descriptors() -> descriptor_pool.DescriptorPool:
    protos = ["tagma/segment/v1/segment_service.proto", "tagma/ingest/v1/ingest_service.proto"]
    with tempfile.NamedTemporaryFile() as file:
        flags = ["--proto_path=proto", "--include_imports", f"--descriptor_set_out={file.name}"]
        run(sys.executable, "-m", "grpc_tools.protoc", *flags, *protos, cwd=ROOT)
        compiled = descriptor_pb2.FileDescriptorSet.FromString(file.read())
    pool = descriptor_pool.DescriptorPool()
    for proto in compiled.file:
        pool.Add(proto)
    return pool


class Connection:
    def __init__(self, release: Release) -> None:
        self.methods = descriptors()
        self.metadata = (("authorization", f"Bearer {release.token_file.read_text()}"),)
        config = json.dumps({"methodConfig": [{"name": [{}], "retryPolicy": RETRY_POLICY}]})
        self.channel = grpc.secure_channel(
            release.target,
            grpc.ssl_channel_credentials(release.ca_file.read_bytes()),
            [("grpc.service_config", config), ("grpc.use_local_subchannel_pool", 1)],
        )

    def call(self, name: str, request: dict[str, Any]) -> Any:
        method = self.methods.FindMethodByName(name)
        message = json_format.ParseDict(
            request, message_factory.GetMessageClass(method.input_type)()
        )
        path = f"/{method.containing_service.full_name}/{method.name}"
        send: grpc.UnaryUnaryMultiCallable[bytes, bytes] = self.channel.unary_unary(path)
        response = send(message.SerializeToString(), DEADLINE_SECONDS, self.metadata)
        return message_factory.GetMessageClass(method.output_type).FromString(response)


class Load:
    def __init__(self, release: Release, expected: Expected) -> None:
        self.release, self.expected = release, expected
        self.stopping = threading.Event()
        self.rows_before = expected.rows
        # The log index of each acknowledged write, in ascending order.
        self.acknowledged: list[int] = []
        # Expression, requested minimum log index, and response.
        self.answers: list[tuple[str, int, Any]] = []
        self.failed_queries: list[str] = []
        self.repeated_writes: list[str] = []
        self.slowest_query = self.slowest_write = 0.0

    def write(self) -> None:
        connection = Connection(self.release)
        with connection.channel:
            opened = connection.call(f"{INGEST}.OpenProducer", {"name": "load"})
            producer = {"producer": opened.producer, "epoch": opened.epoch, "table": "probes"}
            for sequence in itertools.count(opened.last_sequence + 1):
                first = self.expected.rows + 1
                rows = [probe(serial) for serial in range(first, first + ROWS_PER_WRITE)]
                request = producer | {"sequence": sequence, "first_row": first, "rows": rows}
                response = self.write_until_acknowledged(connection, request)
                expect_equal([response.rows, response.created], [len(rows)] * 2, "rows and people")
                self.expected.rows += len(rows)
                self.acknowledged.append(response.log_index)
                if self.stopping.wait(PAUSE_SECONDS):
                    return

    def write_until_acknowledged(self, connection: Connection, request: dict[str, Any]) -> Any:
        """Repeats a write whose outcome is unknown, as every producer must."""
        started = time.monotonic()
        while True:
            try:
                response = connection.call(f"{INGEST}.Write", request)
                self.slowest_write = max(self.slowest_write, time.monotonic() - started)
                return response
            except grpc.RpcError as error:
                self.repeated_writes.append(describe(error))
                if time.monotonic() > started + 120:
                    raise Failure(f"no acknowledgement in 120 s: {describe(error)}") from None
                time.sleep(PAUSE_SECONDS)

    def read(self) -> None:
        connections = [Connection(self.release) for _ in range(CONNECTIONS_PER_READER)]
        as_of = datetime.datetime.fromisoformat(AS_OF).replace(tzinfo=zoneinfo.ZoneInfo(TIME_ZONE))
        expressions = itertools.cycle([WRITTEN, *self.expected.counts])
        for connection, expression in zip(itertools.cycle(connections), expressions):
            at_least = self.acknowledged[-1] if self.acknowledged else 0
            at = {"as_of_unix_us": int(as_of.timestamp()) * 1_000_000, "at_least": at_least}
            started = time.monotonic()
            try:
                response = connection.call(COUNT, {"expr": expression, "at": at})
                self.answers.append((expression, at_least, response))
            except grpc.RpcError as error:
                self.failed_queries.append(describe(error))
            self.slowest_query = max(self.slowest_query, time.monotonic() - started)
            if self.stopping.wait(PAUSE_SECONDS):
                break
        for connection in connections:
            connection.channel.close()

    def check_answers(self) -> None:
        expect(self.answers and self.acknowledged, "the load did not run")
        for expression, at_least, response in self.answers:
            index = response.log_index
            expect(index >= at_least, f"read at index {index} after a write at {at_least}")
            rows = self.rows_before + ROWS_PER_WRITE * bisect.bisect(self.acknowledged, index)
            count = rows if expression == WRITTEN else self.expected.counts[expression]
            expect_equal(
                (response.count, response.population),
                (count, self.expected.people + rows),
                f"count and population of `{expression}` at index {index}",
            )

    def __str__(self) -> str:
        return (
            f"{len(self.answers)} answers, {len(self.failed_queries)} failed queries, slowest "
            f"{self.slowest_query:.1f} s; {self.expected.rows - self.rows_before} rows, "
            f"{len(self.repeated_writes)} repeated writes, slowest {self.slowest_write:.1f} s"
        )


def probe(serial: int) -> dict[str, Any]:
    values = {
        "probe_id": {"text_value": f"probe-{serial}"},
        "written_at": {"timestamp_unix_us": time.time_ns() // 1000},
        "serial": {"int_value": serial},
    }
    return {"values": values}


def describe(error: grpc.RpcError) -> str:
    return f"{time.strftime('%T')} {error.code().name}: {error.details()}"


@contextlib.contextmanager
def under_load(release: Release, path: Path, name: str, *, planned: bool = True) -> Iterator[None]:
    """Runs the body under load. No query may fail if the operation is planned."""
    load = Load(release, Expected.read(path))
    descriptors()
    with ThreadPoolExecutor(READERS + 1) as threads:
        tasks = [threads.submit(task) for task in [load.write, *[load.read] * READERS]]
        try:
            yield
        finally:
            load.stopping.set()
            threads.shutdown()
            load.expected.write(path)
            errors = [f"query: {error}" for error in load.failed_queries[:10]]
            errors += [f"write: {error}" for error in load.repeated_writes[:3]]
            print(f"  {name}: {load}", *errors, sep="\n    ", flush=True)
    for task in tasks:
        task.result()
    load.check_answers()
    load.expected.check(release.tagma)
    expect(not (planned and load.failed_queries), f"{name}: queries failed")
