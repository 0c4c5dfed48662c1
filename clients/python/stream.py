"""Streams visits into a Tagma server, each exactly once, however often this script is killed.

    python stream.py 127.0.0.1:7700 --table visits --visits 1000

Speaks through the stubs of the package `tagma`, as a program in any language would through its own.
Rows go out on one line without waiting; acks come back in order. What was sent is kept nowhere: the
position is committed with the rows, and whoever opens the producer again is told where to go on.
Prints one JSON object.
"""

import argparse
import json
import queue
import sys
import time

import grpc
from tagma.ingest.v1 import ingest_service_pb2 as ingest
from tagma.ingest.v1.ingest_service_pb2_grpc import IngestServiceStub

NAME = "python-example"
# One larger request is cheaper than many small ones; how rows are cut is free on every start.
ROWS_PER_REQUEST = 100
# Errors that pass: open again, and go on where it is told.
PASSING = {
    grpc.StatusCode.UNAVAILABLE,
    grpc.StatusCode.DEADLINE_EXCEEDED,
    grpc.StatusCode.RESOURCE_EXHAUSTED,
    grpc.StatusCode.FAILED_PRECONDITION,
}


def visits(first, end):
    """The source: the visits from one number to another. A real one would read a queue."""
    for number in range(first, end):
        yield {"who": f"C{number}", "page": "home", "n": number}


def rows(batch):
    """Rows column by column, each value of the type of its column."""
    texts = {"who", "page"}
    for visit in batch:
        values = {
            name: ingest.Value(text_value=value)
            if name in texts
            else ingest.Value(int_value=value)
            for name, value in visit.items()
        }
        yield ingest.Row(values=values)


def requests(table, end, opened):
    """The messages of the line, which gRPC takes in a thread of its own."""
    yield ingest.StreamRequest(open=ingest.OpenProducerRequest(name=NAME))
    stands = opened.get()
    position, sequence = int(stands.position or 0), stands.last_sequence
    while position < end:
        behind = min(position + ROWS_PER_REQUEST, end)
        sequence += 1
        write = ingest.WriteRequest(
            sequence=sequence,
            table=table,
            rows=rows(visits(position, behind)),
            first_row=position,
            position=str(behind),
        )
        yield ingest.StreamRequest(write=write)
        position = behind


def send_all(stub, table, end):
    """Sends what is not sent yet: the counts of this call."""
    opened = queue.Queue()
    answers = stub.Stream(requests(table, end, opened))
    stands = next(answers).opened
    opened.put(stands)
    told = {"began_at": int(stands.position or 0), "requests": 0, "rows": 0, "log_index": 0}
    for answer in answers:
        told["requests"] += 1
        told["rows"] += answer.ack.outcome.rows
        told["log_index"] = answer.ack.outcome.log_index
    return told


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("address", help="host:port")
    parser.add_argument("--table", required=True, help="table with columns who, page, n")
    parser.add_argument("--visits", type=int, required=True, help="total number of visits so far")
    arguments = parser.parse_args()

    with grpc.insecure_channel(arguments.address) as channel:
        stub = IngestServiceStub(channel)
        for _ in range(10):
            try:
                told = send_all(stub, arguments.table, arguments.visits)
                break
            except grpc.RpcError as error:
                if error.code() not in PASSING:
                    raise
                time.sleep(1)
        else:
            sys.exit("the server is still unavailable after 10 attempts")
    print(json.dumps(told))


if __name__ == "__main__":
    main()
