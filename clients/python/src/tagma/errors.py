"""What a server, or the way to it, says when a call fails.

Owns how errors travel: `ErrorDetail` in the trailer `grpc-status-details-bin`, inside a
`google.rpc.Status`. Servers up to 0.5.0 send it bare.
"""

from __future__ import annotations

import grpc
from google.protobuf import any_pb2, empty_pb2
from google.protobuf.unknown_fields import UnknownFieldSet

from tagma.common.v1.error_pb2 import ErrorDetail

DETAILS = "grpc-status-details-bin"
REQUEST_ID = "x-request-id"
# A `google.rpc.Status` starts with its code (field 1, a number); its details are field 3.
STATUS_START, STATUS_DETAILS_FIELD = b"\x08", 3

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
    "unauthenticated": "pass a valid token with `Client(token=…)` or TAGMA_TOKEN",
    "permission_denied": "ask an admin for a role that has the permission",
}

# What gRPC reports for a failed TLS handshake, and what it means. The first match counts.
TLS_PROBLEMS = {
    "certificate has expired": "the server's certificate has expired",
    "certificate is not yet valid": "the server's certificate is not valid yet",
    "certificate_verify_failed": (
        "the server's certificate is not signed by a trusted CA: pass its CA as `ca_cert`"
    ),
    "hostname verification": "the server's certificate is not valid for this host name",
    "is not in peer certificate": "the server's certificate is not valid for this host name",
    "wrong_version_number": "the server does not use TLS on this port: use an http:// endpoint",
}

# Replies without a detail come from proxies, or from this side of the line.
KINDS = {
    grpc.StatusCode.INVALID_ARGUMENT: "invalid",
    grpc.StatusCode.OUT_OF_RANGE: "invalid",
    grpc.StatusCode.PERMISSION_DENIED: "permission_denied",
    grpc.StatusCode.UNAUTHENTICATED: "unauthenticated",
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
    """The kind, as in docs/reference/api.md: `invalid`, `not_found`, `unavailable`, …"""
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
    request_id: str = ""
    """The ID of the call in the server's log; empty if no server responded."""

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
        trailers = dict(error.trailing_metadata() or ())
        detail = _read_detail(trailers.get(DETAILS, b""))
        message = error.details() or error.code().name
        is_answer = bool(detail.kind)
        if not is_answer:
            detail.kind = KINDS.get(error.code(), "internal")
            problems = (text for sign, text in TLS_PROBLEMS.items() if sign in message.lower())
            if detail.kind == "unavailable" and (problem := next(problems, None)):
                return TlsError(f"{problem} [{message}]", ErrorDetail(kind="invalid"), False)
        failure = CLASSES.get(detail.kind, cls)(message, detail, is_answer)
        # A stream that fails after its first message has the ID in its headers.
        headers = error.initial_metadata() if hasattr(error, "initial_metadata") else ()
        failure.request_id = (dict(headers or ()) | trailers).get(REQUEST_ID, "")
        return failure


class UnauthenticatedError(TagmaError):
    """The token is missing, invalid, expired or revoked; `reason` says which."""


class PermissionDeniedError(TagmaError):
    """The token is valid, but lacks a permission that the call needs."""


class TlsError(TagmaError):
    """The TLS handshake failed for a reason that a retry cannot fix."""


CLASSES: dict[str, type[TagmaError]] = {
    "unauthenticated": UnauthenticatedError,
    "permission_denied": PermissionDeniedError,
}


def _read_detail(trailer: bytes) -> ErrorDetail:
    """The `ErrorDetail` in a trailer of either form; empty if there is none."""
    if not trailer.startswith(STATUS_START):
        return ErrorDetail.FromString(trailer)
    detail = ErrorDetail()
    # Reading the fields by number avoids a dependency on Google's common protos.
    for field in UnknownFieldSet(empty_pb2.Empty.FromString(trailer)):
        if field.field_number == STATUS_DETAILS_FIELD:
            any_pb2.Any.FromString(field.data).Unpack(detail)
    return detail
