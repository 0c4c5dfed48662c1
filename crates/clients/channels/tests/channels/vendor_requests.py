"""Prints vendor_requests.json: what the vendors' SDKs send to a loopback server at a fixed time.

Needs tencentcloud-sdk-python-sms 3.1.153, twilio 9.14.1 and DingtalkChatbot 1.5.7.
"""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from importlib import import_module
from unittest import mock

TEXT = '你好 "Li" & a+b=c\n'
HEADERS = ("authorization", "content-type", "x-tc-action", "x-tc-region", "x-tc-timestamp")
recorded: list[dict[str, object]] = []


class Recorder(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        names = [name for name in (*HEADERS, "x-tc-version") if name in self.headers]
        headers = {name: self.headers[name] for name in names}
        body = self.rfile.read(int(self.headers["content-length"])).decode()
        host = self.headers["host"]
        recorded.append({"url": f"http://{host}{self.path}", "headers": headers, "body": body})
        self.send_response(200)
        self.send_header("content-type", "application/json")
        self.end_headers()
        self.wfile.write(b'{"errcode": 0, "Response": {}}')


def tencent(host: str) -> None:
    profile = import_module("tencentcloud.common.profile.client_profile").ClientProfile()
    profile.httpProfile.endpoint = host
    profile.httpProfile.scheme = "http"
    credential = import_module("tencentcloud.common.credential").Credential("ID", "xxx")
    client = import_module("tencentcloud.sms.v20210111.sms_client").SmsClient
    request = import_module("tencentcloud.sms.v20210111.models").SendSmsRequest()
    request.PhoneNumberSet = ["+8613800000000"]
    request.SmsSdkAppId = "1400000000"
    request.SignName = "宠物店"
    request.TemplateId = "7"
    request.TemplateParamSet = [TEXT, "2"]
    # The signature covers the bytes, so the SDK must spell its JSON as Tagma does.
    encoder = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"))
    with mock.patch("json.dumps", lambda value: encoder.encode(value).encode()):
        client(credential, "ap-guangzhou", profile).SendSms(request)


def twilio(host: str) -> None:
    client = import_module("twilio.rest").Client("ID", "xxx")
    client.api.base_url = f"http://{host}"
    client.messages.create(to="+8613800000000", from_="+15005550006", body=TEXT)


def dingtalk(host: str) -> None:
    robot = import_module("dingtalkchatbot.chatbot").DingtalkChatbot
    robot(f"http://{host}/robot/send?access_token=ID", secret="SECxxx").send_text(TEXT)


server = HTTPServer(("127.0.0.1", 0), Recorder)
threading.Thread(target=server.serve_forever, daemon=True).start()
with mock.patch("time.time", return_value=1661860880.0):
    for call in (tencent, twilio, dingtalk):
        call(f"127.0.0.1:{server.server_port}")
print(json.dumps(recorded, ensure_ascii=False, indent=2))
