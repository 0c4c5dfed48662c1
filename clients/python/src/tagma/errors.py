"""What a server, or the way to it, says when a call fails.

Owns how errors travel: `ErrorDetail` in the trailer `grpc-status-details-bin`.
"""

from __future__ import annotations

import grpc

from tagma.common.v1.error_pb2 import ErrorDetail

DETAILS = "grpc-status-details-bin"

# What to do about each kind.
HINTS = {
    "invalid": "correct the request before retrying",
    "not_found": "check the name and the requested log index",
    "already_exists": "use a different name, or update the existing object",
    "conflict": "the state has changed: read it again before deciding whether to retry",
    "not_leader": "a leader election is in progress: retry the request",
    "unavailable": "retry later, or check `tagma cluster status`",
    "timeout": "the outcome is unknown: retry only if the call is idempotent",
    "exhausted": "a limit was reached: reduce the size or rate of requests",
    "expired": "the log index is no longer readable: use a newer one",
    "incompatible": "the server and client versions are incompatible: upgrade the older one",
    "corrupt": "stored data is corrupt: contact the cluster's operator",
    "internal": "this is a bug in Tagma: report it with the server's log",
}

# Replies without a detail come from proxies, or from this side of the line.
KINDS = {
    grpc.StatusCode.INVALID_ARGUMENT: "invalid",
    grpc.StatusCode.OUT_OF_RANGE: "invalid",
    grpc.StatusCode.PERMISSION_DENIED: "invalid",
    grpc.StatusCode.UNAUTHENTICATED: "invalid",
    grpc.StatusCode.NOT_FOUND: "not_found",
    grpc.StatusCode.ALREADY_EXISTS: "already_exists",
    grpc.StatusCode.ABORTED: "conflict",
    grpc.StatusCode.FAILED_PRECONDITION: "not_leader",
    grpc.StatusCode.UNAVAILABLE: "unavailable",
    grpc.StatusCode.DEADLINE_EXCEEDED: "timeout",
    grpc.StatusCode.CANCELLED: "timeout",
    grpc.StatusCode.RESOURCE_EXHAUSTED: "exhausted",
    grpc.StatusCode.UNIMPLEMENTED: "incompatible",
    grpc.StatusCode.DATA_LOSS: "corrupt",
}


class TagmaError(Exception):
    """A call that failed for good: what may be repeated has been, until the time was over."""

    kind: str
    """What sort of error it is, as in docs/api.md: `invalid`, `not_found`, `unavailable`, …"""
    reason: str
    """What exactly is wrong, where a program can act on it, as `fenced`; else empty."""
    hint: str
    """What to do about it."""
    retry_after_ms: int
    """Milliseconds that the server asks to wait before a retry; 0: it does not say."""
    leader_address: str
    """Whom to ask instead; empty: nobody is known."""
    expected_sequence: int
    """For `out_of_sequence`: the sequence that the producer is to send next; else 0."""
    is_answer: bool
    """Whether a server said so, and not the way to it."""

    def __init__(self, message: str, detail: ErrorDetail, is_answer: bool = True) -> None:
        super().__init__(message)
        self.is_answer = is_answer
        self.kind = detail.kind
        self.reason = detail.reason
        self.hint = HINTS.get(detail.kind, "")
        self.retry_after_ms = detail.retry_after_ms
        self.leader_address = detail.leader_address
        self.expected_sequence = detail.expected_sequence

    def __str__(self) -> str:
        return f"{self.args[0]} ({self.kind})"

    @classmethod
    def of(cls, error: grpc.RpcError) -> TagmaError:
        """The error behind what gRPC raised."""
        detail = ErrorDetail()
        for trailer in error.trailing_metadata() or ():
            if trailer.key == DETAILS:
                detail.MergeFromString(trailer.value)
        is_answer = bool(detail.kind)
        if not is_answer:
            detail.kind = KINDS.get(error.code(), "internal")
        return cls(error.details() or error.code().name, detail, is_answer)
