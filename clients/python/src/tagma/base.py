"""What the groups of `Client`'s methods share."""

from __future__ import annotations

import os
import uuid
import warnings
from collections.abc import Callable, Iterable
from contextlib import suppress
from datetime import datetime, timezone
from typing import Any, TypeVar

import grpc
from google.protobuf.message import Message

from tagma.errors import PermissionDeniedError
from tagma.line import Line
from tagma.segment.v1.expression_pb2 import Expression
from tagma.segment.v1.segment_service_pb2 import CountRequest, CountResponse, ReadAt
from tagma.segment.v1.segment_service_pb2_grpc import SegmentServiceStub

FilePath = str | os.PathLike[str]
Response = TypeVar("Response", bound=Message)


class ClientBase:
    """The connection of a `Client`."""

    _line: Line

    def _call(
        self,
        stub: Callable[[grpc.Channel], Any],
        method: str,
        request: Message,
        response_type: type[Response],
    ) -> Response:
        """Calls a unary method that is safe to retry."""
        response = self._line.call(stub, method, request)
        assert isinstance(response, response_type)
        return response

    def _wait_served(self, log_index: int) -> None:
        """Returns when queries see the change at this index, or at once without `count`."""
        request = CountRequest(expr="TRUE", at=ReadAt(at_least=log_index))
        with suppress(PermissionDeniedError):
            self._call(SegmentServiceStub, "Count", request, CountResponse)


def expression_field(expr: str | Expression) -> dict[str, Any]:
    """An expression as the keyword argument of a request."""
    return {"expr": expr} if isinstance(expr, str) else {"tree": expr}


def request_id() -> str:
    """An idempotency key, by which the server recognizes a retry."""
    return uuid.uuid4().hex


def revert_warning(table: str, last_change_unix_us: int) -> str:
    """The warning for `ReplaceTableResponse.last_change_unix_us`; empty if that is absent."""
    if not last_change_unix_us:
        return ""
    time = datetime.fromtimestamp(last_change_unix_us / 1e6, timezone.utc).isoformat()
    return (
        f"table `{table}` was changed at {time}, and no version shows whether the dump is newer: "
        "an older dump reverts changes, so undo such a load or load a newer dump"
    )


def warn(messages: Iterable[str]) -> None:
    """Issues each message as a `UserWarning` at the caller of a `Client` method."""
    for message in messages:
        if message:
            warnings.warn(message, stacklevel=3)
