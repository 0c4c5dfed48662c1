"""A loopback HTTP proxy that delays each request to an S3 server, and counts requests and bytes.

The arguments are its port, the server's port and the delay in seconds. For each line of input it
prints its counters as JSON, and it exits when the input ends. The kernel moves the bodies between
the sockets, so its CPU time depends little on their size.
"""

import fcntl
import json
import os
import re
import socket
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress

PIPE_BYTES = 256 * 1024
CONTENT_LENGTH = re.compile(rb"\r\ncontent-length: *(\d+)", re.IGNORECASE)

requests: Counter[str] = Counter()
transferred: Counter[str] = Counter()
lock = threading.Lock()


def kind_of(head: bytes) -> str:
    """The method and the key's first part, such as `GET tag` for `/BUCKET/PREFIX/tag/…`."""
    method, target, _ = head.decode("latin-1").split(" ", 2)
    path, _, query = target.partition("?")
    if "list-type" in query:
        return "LIST"
    if method == "DELETE" or query.startswith("delete"):
        return "DELETE"
    return " ".join([method, *path.split("/")[3:4]])


@contextmanager
def open_pipe() -> Iterator[tuple[int, int]]:
    pipe = os.pipe()
    with suppress(PermissionError):
        fcntl.fcntl(pipe[1], fcntl.F_SETPIPE_SZ, PIPE_BYTES)
    try:
        yield pipe
    finally:
        os.close(pipe[0])
        os.close(pipe[1])


def move(source: socket.socket, target: socket.socket, pipe: tuple[int, int], limit: int) -> int:
    """Moves between 1 and `limit` bytes."""
    left = size = os.splice(source.fileno(), pipe[1], limit)
    if size == 0:
        raise ConnectionResetError
    while left:
        left -= os.splice(pipe[0], target.fileno(), left)
    return size


def forward_requests(client: socket.socket, server: socket.socket, delay: float) -> None:
    """S3 clients state the length of each body, and do not pipeline requests."""
    with open_pipe() as pipe, suppress(OSError):
        data = b""
        while received := client.recv(8192):
            data += received
            head, separator, body = data.partition(b"\r\n\r\n")
            if not separator:
                continue
            length = int(match[1]) if (match := CONTENT_LENGTH.search(head)) else 0
            with lock:
                requests[kind_of(head)] += 1
                transferred["written"] += length
            time.sleep(delay)
            server.sendall(data)
            data = b""
            left = length - len(body)
            while left > 0:
                left -= move(client, server, pipe, left)
    with suppress(OSError):
        server.shutdown(socket.SHUT_WR)


def serve(client: socket.socket, port: int, delay: float) -> None:
    with client, suppress(OSError), socket.create_connection(("127.0.0.1", port)) as server:
        for side in (client, server):
            side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sender = threading.Thread(target=forward_requests, args=(client, server, delay))
        sender.start()
        with open_pipe() as pipe, suppress(OSError):
            while True:
                size = move(server, client, pipe, PIPE_BYTES)
                with lock:
                    transferred["read"] += size
        for side in (client, server):
            with suppress(OSError):
                side.shutdown(socket.SHUT_RDWR)
        sender.join()


def main() -> None:
    listener = socket.create_server(("127.0.0.1", int(sys.argv[1])), backlog=4096)
    settings = (int(sys.argv[2]), float(sys.argv[3]))

    def accept() -> None:
        while True:
            threading.Thread(target=serve, args=(listener.accept()[0], *settings)).start()

    # Its threads inherit `daemon`.
    threading.Thread(target=accept, daemon=True).start()
    for _ in sys.stdin:
        with lock:
            print(json.dumps([requests, transferred]), flush=True)


if __name__ == "__main__":
    main()
