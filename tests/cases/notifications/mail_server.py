"""An SMTP server that requires STARTTLS and a password, and accepts only one domain's recipients.

Usage: mail_server.py PORT CERTIFICATE KEY DIRECTORY

The directory appears once the server listens. Each message becomes a JSON file in it, as Python's
own parser reads the message.
"""

import json
import signal
import ssl
import sys
import time
from email import message_from_bytes, policy
from pathlib import Path

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP, AuthResult, Envelope, LoginPassword, Session

ACCOUNT = LoginPassword(b"access", b"s3cret")
DOMAIN = "@acme.example"


class Mailbox:
    def __init__(self, directory: Path) -> None:
        self.directory = directory

    async def handle_RCPT(  # noqa: N802 - aiosmtpd calls the handlers by these names.
        self, _server: SMTP, _session: Session, envelope: Envelope, address: str, _: list[str]
    ) -> str:
        if not address.endswith(DOMAIN):
            return "550 5.1.1 unknown recipient"

        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(  # noqa: N802
        self, _server: SMTP, _session: Session, envelope: Envelope
    ) -> str:
        message = message_from_bytes(envelope.original_content, policy=policy.default)
        recipients = message["To"].addresses
        record = {
            "to": [{"name": to.display_name, "address": to.addr_spec} for to in recipients],
            "subject": message["Subject"],
            "text": message.get_body(("plain",)).get_content(),
            "attachments": [
                part.get_payload(decode=True).decode() for part in message.iter_attachments()
            ],
        }

        (self.directory / f"{time.time_ns()}.json").write_text(json.dumps(record))
        return "250 OK"


def authenticate(
    _server: SMTP, _session: Session, _envelope: Envelope, _mechanism: str, login: LoginPassword
) -> AuthResult:
    return AuthResult(success=login == ACCOUNT, handled=False)


def main(port: str, certificate: str, key: str, directory: str) -> None:
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificate, key)

    controller = Controller(
        Mailbox(Path(directory)),
        hostname="127.0.0.1",
        port=int(port),
        server_hostname="localhost",
        ready_timeout=30,
        tls_context=tls,
        require_starttls=True,
        auth_required=True,
        authenticator=authenticate,
    )
    controller.start()

    Path(directory).mkdir()
    signal.pause()


if __name__ == "__main__":
    main(*sys.argv[1:])
