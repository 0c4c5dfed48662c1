"""The token and the CAs with which a client connects, and the channels that use them."""

from __future__ import annotations

import dataclasses
import ipaddress
import os
import re
import warnings
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import grpc

HTTPS = "https://"


@dataclasses.dataclass(frozen=True)
class Credentials:
    """A token, and the PEM certificates of the CAs to trust. Both are optional."""

    token: str | None = dataclasses.field(default=None, repr=False)
    roots: bytes | None = dataclasses.field(default=None, repr=False)

    @classmethod
    def load(cls, token: str | None, ca_cert: str | os.PathLike[str] | None) -> Credentials:
        """Uses the arguments, or else the environment variables that the CLI reads."""
        if token is None:
            token = os.environ.get("TAGMA_TOKEN") or None
        if token is None and (file := os.environ.get("TAGMA_TOKEN_FILE")):
            token = Path(file).read_text(encoding="utf-8")
        if token is not None and not re.fullmatch(r"[!-~]+", token := token.strip()):
            raise ValueError("a token must be one word of printable ASCII characters")
        ca_cert = ca_cert or os.environ.get("TAGMA_CA_CERT")
        roots = Path(ca_cert).read_bytes() if ca_cert else None
        if roots is not None and b"-----BEGIN CERTIFICATE-----" not in roots:
            raise ValueError(f"`{ca_cert}` contains no PEM certificate")
        return cls(token, roots)

    def target(self, endpoint: str) -> str:
        """An endpoint as `https://host:port` if it uses TLS, and otherwise as `host:port`."""
        if self.roots and "://" not in endpoint:
            return HTTPS + endpoint
        return endpoint.removeprefix("http://")

    def warn_if_unencrypted(self, targets: Iterable[str]) -> None:
        """Warns if the token would leave this machine without TLS."""
        for target in targets:
            if self.token and not target.startswith(HTTPS) and not _is_loopback(target):
                message = f"the token is sent to {target} without encryption; use https://"
                warnings.warn(message, stacklevel=4)

    def channel(self, target: str, options: Sequence[tuple[str, Any]]) -> grpc.Channel:
        """A channel that sends the token with every call."""
        if target.startswith(HTTPS):
            tls = grpc.ssl_channel_credentials(self.roots)
            channel = grpc.secure_channel(target.removeprefix(HTTPS), tls, options=options)
        else:
            channel = grpc.insecure_channel(target, options=options)
        return grpc.intercept_channel(channel, _Bearer(self.token)) if self.token else channel


class _CallDetails(NamedTuple):
    method: str
    timeout: float | None
    metadata: Sequence[tuple[str, str | bytes]]


class _Bearer(
    grpc.UnaryUnaryClientInterceptor,
    grpc.UnaryStreamClientInterceptor,
    grpc.StreamUnaryClientInterceptor,
    grpc.StreamStreamClientInterceptor,
):
    """Adds the `authorization` header. gRPC's own call credentials work only over TLS."""

    def __init__(self, token: str) -> None:
        self._header = ("authorization", f"Bearer {token}")

    def _intercept(
        self, continuation: Callable[..., Any], details: grpc.ClientCallDetails, request: Any
    ) -> Any:
        metadata = [*(details.metadata or ()), self._header]
        return continuation(_CallDetails(details.method, details.timeout, metadata), request)

    intercept_unary_unary = intercept_unary_stream = _intercept
    intercept_stream_unary = intercept_stream_stream = _intercept


def _is_loopback(target: str) -> bool:
    host = re.sub(r":\d+$", "", target).strip("[]")
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.lower() == "localhost"
