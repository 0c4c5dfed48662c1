"""An SMTP server on 127.0.0.1. Usage: smtp_server.py DIRECTORY, which holds cert.pem and key.pem.

Prints its three ports as JSON, and the parsed messages for each line of standard input. The local
part of a recipient selects the reply.
"""

import asyncio
import base64
import email.policy
import json
import logging
import ssl
import sys

from aiosmtpd.smtp import SMTP, AuthResult

RECIPIENT_REPLIES = {
    "unknown": "550 5.1.1 <unknown@example.com> does not exist",
    "full": "452 4.2.2 mailbox full",
    "busy": "451 4.7.1 <busy@example.com> try again later",
    "relay": "554 5.7.1 <relay@example.com> relay access denied",
}
messages = []
# The tests cause failed handshakes on purpose.
logging.disable()


class Handler:
    async def auth_XOAUTH2(self, server, args):
        user, bearer, *_ = base64.b64decode(args[1]).decode().split("\x01")
        is_current = bearer.startswith("auth=Bearer fake-token-") and not bearer.endswith("-0")
        return AuthResult(success=user == "user=tagma" and is_current, handled=False)

    async def handle_RCPT(self, server, session, envelope, address, options):
        envelope.rcpt_tos.append(address)
        return RECIPIENT_REPLIES.get(address.split("@")[0], "250 OK")

    async def handle_DATA(self, server, session, envelope):
        [recipient] = envelope.rcpt_tos
        if recipient.startswith("spam@"):
            return "554 5.6.0 rejected"
        message = email.message_from_bytes(envelope.content, policy=email.policy.default)
        parts = [part for part in message.walk() if not part.is_multipart()]
        messages.append(
            {
                "recipient": recipient,
                "peer": session.peer[1],
                "headers": {name: str(value).strip() for name, value in message.items()},
                **{part.get_content_subtype(): part.get_content() for part in parts},
            }
        )
        if recipient.startswith("disconnect@"):
            server.transport.abort()
        return "250 OK"


def authenticate(server, session, envelope, mechanism, data):
    valid = (data.login, data.password) == (b"tagma", b"correct horse")
    return AuthResult(success=valid, handled=False)


async def main(directory):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{directory}/cert.pem", f"{directory}/key.pem")
    loop = asyncio.get_running_loop()

    async def listen(tls=None, **options):
        def protocol():
            return SMTP(Handler(), hostname="localhost", **options)

        server = await loop.create_server(protocol, "127.0.0.1", 0, ssl=tls)
        return server.sockets[0].getsockname()[1]

    ports = {
        "none": await listen(),
        "tls": await listen(tls=context),
        "starttls": await listen(
            tls_context=context,
            require_starttls=True,
            auth_required=True,
            authenticator=authenticate,
        ),
    }
    print(json.dumps(ports), flush=True)
    while await loop.run_in_executor(None, sys.stdin.readline):
        print(json.dumps(messages), flush=True)


asyncio.run(main(sys.argv[1]))
