"""Checks TLS, tokens, errors and retries. Arguments: the URL, and the directory of secrets."""

import os
import sys
import warnings
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import pandas as pd

import tagma
from tagma.credentials import Credentials
from tagma.line import Line, is_retryable
from tagma.tag.v1.tag_service_pb2 import ListRequest, RunRequest
from tagma.tag.v1.tag_service_pb2_grpc import TagServiceStub

URL, DIRECTORY = sys.argv[1], Path(sys.argv[2])
CA = DIRECTORY / "ca.crt"
TOKEN = (DIRECTORY / "admin.token").read_text()


def failure(client: tagma.Client, expression: str = "TRUE") -> tagma.TagmaError:
    try:
        client.count(expression)
    except tagma.TagmaError as error:
        return error
    raise AssertionError("the count succeeded")


def check_calls() -> None:
    with tagma.Client(URL, token=TOKEN, ca_cert=CA) as client:
        visits = pd.DataFrame({"who": ["1", "2"], "page": ["a", "b"]})
        assert client.push("visits", visits).rows == 2
        assert client.count("TRUE").count == len(client.members("TRUE")) == 2
        error = failure(client, "no_such_tag = 1")
        assert (error.kind, error.is_answer, error.leader_address) == ("invalid", True, ""), error
        assert len(error.request_id) == 32


def check_tokens() -> None:
    for token, reason in [(None, "credentials_missing"), ("wrong", "credentials_invalid")]:
        error = failure(tagma.Client(URL, token=token, ca_cert=CA))
        assert isinstance(error, tagma.UnauthenticatedError) and error.reason == reason, error
    auditor = (DIRECTORY / "auditor.token").read_text()
    error = failure(tagma.Client(URL, token=auditor, ca_cert=CA))
    assert isinstance(error, tagma.PermissionDeniedError), error
    # The wait after a write must not fail it for a caller who may not count.
    assert tagma.Client(URL, token=auditor, ca_cert=CA)._wait_served(1) is None

    line = Line("listed.test:1", 1.0, Credentials())
    line.credentials = Credentials("secret")
    line.turn_to("http://unlisted.test:1")
    assert line.current == "listed.test:1"
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        tagma.Client("localhost:1,[::1]:1,https://a.test,b.test:1", token="secret")
    assert [str(warning.message).split()[5] for warning in caught] == ["b.test:1"], caught


def check_tls_errors() -> None:
    server = grpc.server(ThreadPoolExecutor(1))

    def port_with(name: str) -> int:
        pair = [(DIRECTORY / f"{name}.{suffix}").read_bytes() for suffix in ("key", "crt")]
        return server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([pair]))

    plain = server.add_insecure_port("127.0.0.1:0")
    cases = [
        (URL, DIRECTORY / "other.crt", "not signed by a trusted CA"),
        (f"127.0.0.1:{port_with('expired')}", CA, "certificate has expired"),
        (f"127.0.0.1:{port_with('elsewhere')}", CA, "not valid for this host name"),
        (f"127.0.0.1:{plain}", CA, "does not use TLS"),
    ]
    server.start()
    for endpoint, ca, expected in cases:
        error = failure(tagma.Client(endpoint, ca_cert=ca))
        assert isinstance(error, tagma.TlsError) and expected in str(error).split("[")[0], error
    assert tagma.Client(f"{cases[1][0]},{URL}", token=TOKEN, ca_cert=CA).count("TRUE").count == 2
    server.stop(None)
    error = failure(tagma.Client(URL.replace("https://", "http://")))
    assert error.kind == "invalid" and "requires TLS" in str(error), error


def check_environment() -> None:
    os.environ["TAGMA_CA_CERT"] = str(CA)
    os.environ["TAGMA_TOKEN_FILE"] = str(DIRECTORY / "admin.token")
    assert tagma.Client(URL.removeprefix("https://")).count("TRUE").count == 2


def check_retry_rules() -> None:
    assert is_retryable(TagServiceStub, "List", ListRequest())
    assert not is_retryable(TagServiceStub, "Run", RunRequest())


check_retry_rules()
check_calls()
check_tokens()
check_tls_errors()
check_environment()
