"""Loopback mocks of the servers that the commands of the guides call."""

import contextlib
import http.server
import json
import threading
import urllib.parse
from collections.abc import Iterator

WECOM_SECRETS = {
    "TAGMA_SECRET_WECOM": "the-secret-of-the-app",
    "TAGMA_SECRET_WECOM_TOKEN": "TheCallbackToken",
    "TAGMA_SECRET_WECOM_KEY": "A" * 43,
}
WECOM_CONTACT = {
    "external_contact": {"external_userid": "wm-first", "unionid": "union-first", "name": "Ann"},
    "follow_info": {"userid": "lee", "createtime": 1_767_225_600, "add_way": 1},
}
WECOM_REPLIES: dict[str, dict[str, object]] = {
    "/gettoken": {"access_token": "token", "expires_in": 7200},
    "/externalcontact/get_follow_user_list": {"follow_user": ["lee"]},
    "/externalcontact/get_corp_tag_list": {"tag_group": []},
    "/externalcontact/batch/get_by_user": {"external_contact_list": [WECOM_CONTACT]},
    "/externalcontact/get_unassigned_list": {"info": []},
}


class QuietHandler(http.server.BaseHTTPRequestHandler):
    def log_message(self, format: str, *args: object) -> None:
        """Keeps the requests out of the test's output."""


class LineageHandler(QuietHandler):
    """An OpenLineage server."""

    def do_POST(self) -> None:
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        is_valid = self.path == "/api/v1/lineage" and "eventTime" in event
        self.send_response(201 if is_valid else 400)
        self.end_headers()


class WecomHandler(QuietHandler):
    """A WeCom corporation with one customer. `tagma-fake-channels` has the full protocol."""

    def do_GET(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        secret = urllib.parse.parse_qs(url.query).get("corpsecret")
        reply = WECOM_REPLIES.get(url.path, {"errcode": 48002})
        if url.path == "/gettoken" and secret != [WECOM_SECRETS["TAGMA_SECRET_WECOM"]]:
            reply = {"errcode": 40001}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"errcode": 0} | reply).encode())

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.do_GET()


@contextlib.contextmanager
def serve(handler: type[QuietHandler]) -> Iterator[str]:
    """Yields the URL."""
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as mock:
        threading.Thread(target=mock.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{mock.server_port}"
        finally:
            mock.shutdown()
