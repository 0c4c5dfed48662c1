"""The line to a cluster: channels, whom to ask, and when to ask again.

Owns the rules by which calls are repeated, those of the command line. Must not know what a call is
for.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import grpc

from tagma.api.v1 import rule_pb2
from tagma.credentials import HTTPS, Credentials
from tagma.errors import TagmaError, TlsError

# Greatest message in either direction, bytes.
MESSAGE_BYTES_MAX = 64 * 1024 * 1024
OPTIONS = [
    ("grpc.max_receive_message_length", MESSAGE_BYTES_MAX),
    ("grpc.max_send_message_length", MESSAGE_BYTES_MAX),
    # Errors take up to 16 KiB. By default, grpcio drops some of those above 8 KiB.
    ("grpc.max_metadata_size", 32 * 1024),
    # A server that is started again is found within a second.
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1_000),
    # A host that has vanished is noticed.
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 10_000),
]
# Seconds for which nobody may answer before the first answer: then there is no server.
FIRST_CONTACT = 3.0
PAUSE_MIN, PAUSE_MAX = 0.02, 1.0


def is_retryable(stub: Callable[[grpc.Channel], Any], name: str, request: Any) -> bool:
    """Whether the RPC's rule allows a retry after an unknown outcome. True if it has no rule."""
    file = request.DESCRIPTOR.file
    service = getattr(stub, "__name__", "").removesuffix("Stub")
    try:
        method = file.pool.FindMethodByName(f"{file.package}.{service}.{name}")
    except KeyError:
        return True
    return bool(method.GetOptions().Extensions[rule_pb2.rule].retry != rule_pb2.Rule.NEVER)


class Line:
    """Channels to the coordinators of one cluster. Threads may share it."""

    def __init__(
        self, endpoints: str, timeout: float, credentials: Credentials | None = None
    ) -> None:
        """`endpoints`: `host:port`, several with commas; `timeout`: seconds of a call."""
        self.credentials = credentials or Credentials()
        known = [endpoint.strip() for endpoint in endpoints.split(",")]
        known = [self.credentials.target(endpoint) for endpoint in known if endpoint]
        self.endpoints = [endpoint.rstrip("/") for endpoint in known if endpoint]
        if not self.endpoints:
            raise ValueError("no endpoint given: specify at least one host:port")
        self.credentials.warn_if_unencrypted(self.endpoints)
        self.timeout = timeout
        self.current = self.endpoints[0]
        self.answered = False
        self._channels: dict[str, grpc.Channel] = {}
        self._lock = threading.Lock()

    def close(self) -> None:
        """Ends all calls."""
        with self._lock:
            channels, self._channels = self._channels, {}
        for channel in channels.values():
            channel.close()

    def method(self, stub: Callable[[grpc.Channel], Any], name: str) -> Any:
        """A method of a service of the coordinator that is asked now."""
        with self._lock:
            if self.current not in self._channels:
                channel = self.credentials.channel(self.current, OPTIONS)
                self._channels[self.current] = channel
            return getattr(stub(self._channels[self.current]), name)

    def call(
        self,
        stub: Callable[[grpc.Channel], Any],
        name: str,
        request: Any,
        *,
        repeat: bool | None = None,
        timeout: float | None = None,
    ) -> Any:
        """The answer to a call that is answered by one message; sent again where that helps."""
        if repeat is None:
            repeat = is_retryable(stub, name, request)
        attempts = Attempts(self, timeout or self.timeout, repeat)
        while True:
            try:
                answer = self.method(stub, name)(request, timeout=attempts.left())
            except grpc.RpcError as error:
                attempts.wait_after(TagmaError.of(error))
            else:
                self.answered = True
                return answer

    def messages(
        self,
        stub: Callable[[grpc.Channel], Any],
        name: str,
        request: Any,
        patience: float | None = None,
    ) -> Iterator[Any]:
        """The messages of a long answer, asked for once.

        It may take any time, but be silent for `patience` seconds at most.
        """
        call = self.method(stub, name)(request)
        try:
            while True:
                silence = threading.Timer(patience or self.timeout, call.cancel)
                silence.daemon = True
                silence.start()
                try:
                    message = next(call)
                except StopIteration:
                    return
                except grpc.RpcError as error:
                    raise TagmaError.of(error) from None
                finally:
                    silence.cancel()
                self.answered = True
                yield message
        finally:
            # Whoever stops reading ends the work in the cluster.
            call.cancel()

    def turn_to(self, address: str) -> None:
        """Asks this one from now on; empty: the next one that is configured."""
        address = address.removeprefix("http://")
        # A token, or a call that was encrypted so far, never goes to an unlisted host without TLS.
        needs_tls = bool(self.credentials.token) or self.current.startswith(HTTPS)
        if address and (address in self.endpoints or address.startswith(HTTPS) or not needs_tls):
            self.current = address
        elif self.current in self.endpoints:
            place = self.endpoints.index(self.current) + 1
            self.current = self.endpoints[place % len(self.endpoints)]
        else:
            self.current = self.endpoints[0]


class Attempts:
    """Attempts at one call, until its time is over."""

    def __init__(self, line: Line, seconds: float, repeat: bool = True) -> None:
        """`repeat`: whether it may be sent again though it may have been done."""
        self.line, self.seconds, self.repeat = line, seconds, repeat
        self.tls_failures = 0
        self.progress()

    def progress(self) -> None:
        """Something has come: its time begins anew."""
        self.start, self.pause = time.monotonic(), PAUSE_MIN

    def left(self) -> float:
        """Seconds that are left for an attempt."""
        return max(self.start + self.seconds - time.monotonic(), 0.001)

    def wait_after(self, error: TagmaError) -> None:
        """Returns when it is time for another attempt; raises the error where there is none."""
        self.line.answered |= error.is_answer
        passes = error.kind in ("unavailable", "timeout") and self.repeat
        passes |= error.kind == "exhausted" and error.retry_after_ms > 0 and self.repeat
        # Nothing was done there, so that every call may be sent again.
        passes |= error.kind == "not_leader" or error.reason == "queue_full"
        passes &= error.reason != "login_throttled"
        if isinstance(error, TlsError):
            # A retry cannot help, but another endpoint may have a valid certificate.
            self.tls_failures += 1
            passes = self.tls_failures < len(self.line.endpoints)
        pause = min(error.retry_after_ms / 1_000 or self.pause, PAUSE_MAX)
        patience = self.seconds if self.line.answered else min(self.seconds, FIRST_CONTACT)
        if not passes or time.monotonic() + pause >= self.start + patience:
            raise error from None
        self.pause = min(2 * self.pause, PAUSE_MAX)
        self.line.turn_to(error.leader_address)
        time.sleep(pause)
