"""Signs in to a dev cluster through LemonLDAP::NG. Run it with `scripts/test-api lemonldap`.

The clients are set up as docs/guides/providers.md describes. The cluster does not trust the
provider's CA, so it gets the keys from a file.
"""

import json
import os
import re
import socket
import ssl
import subprocess
import unittest
from pathlib import Path
from typing import Any
from urllib.parse import urlencode
from urllib.request import HTTPCookieProcessor, HTTPSHandler, build_opener

from sso_support import (
    CONFIG,
    SHORT_LIFETIME_S,
    WAIT_S,
    ProfileTest,
    Result,
    operator,
    run,
    wait_until,
)

ROOT = Path(os.environ["LEMONLDAP_ROOT"])
PORT = 17990
ISSUER = f"https://127.0.0.1:{PORT}"
# Each client's options, besides those that all have.
CLIENTS = {
    "session": {"RefreshToken": 1, "BypassConsent": 1},
    "offline": {"AllowOffline": 1, "BypassConsent": 1},
    "consent": {"AllowOffline": 1},
}


def openssl(*arguments: str) -> str:
    return subprocess.check_output(["openssl", *arguments], text=True, stderr=subprocess.DEVNULL)


def client_options(client: str) -> dict[str, Any]:
    options = {
        "ClientID": client,
        "Public": 1,
        "RequirePKCE": 1,
        "RedirectUris": "http://127.0.0.1:7419/callback",
        "IDTokenSignAlg": "RS256",
        "IDTokenExpiration": SHORT_LIFETIME_S,
        **CLIENTS[client],
    }
    return {f"oidcRPMetaDataOptions{name}": value for name, value in options.items()}


def write_configuration(directory: Path) -> Path:
    """Configures the portal with its demo accounts, and returns its main file."""
    openssl("genrsa", "-traditional", "-out", "signing.key", "2048")
    storage = {
        "Directory": str(directory),
        "LockDirectory": str(directory),
        "generateModule": "Lemonldap::NG::Common::Apache::Session::Generate::SHA256",
    }
    portal = {
        "cfgNum": 1,
        "cfgDate": 1,
        "portal": f"{ISSUER}/",
        "domain": "127.0.0.1",
        "key": "encryption key",
        "authentication": "Demo",
        "userDB": "Same",
        # No page shows a captcha, but the default module would need ImageMagick.
        "captcha": "::Main::Plugin",
        "whatToTrace": "uid",
        "locationRules": {"127.0.0.1": {"default": "accept"}},
        "localSessionStorage": "",
        "tokenUseGlobalStorage": 1,
        "globalStorage": "Apache::Session::File",
        "globalStorageOptions": storage,
        "persistentStorage": "Apache::Session::File",
        "persistentStorageOptions": storage,
        "issuerDBOpenIDConnectActivation": 1,
        "oidcServiceMetaDataIssuer": ISSUER,
        "oidcServiceKeyIdSig": "signing",
        "oidcServicePrivateKeySig": Path("signing.key").read_text(),
        "oidcServicePublicKeySig": openssl("rsa", "-in", "signing.key", "-pubout"),
        "oidcRPMetaDataOptions": {client: client_options(client) for client in CLIENTS},
        "oidcRPMetaDataExportedVars": {client: {"email": "mail"} for client in CLIENTS},
    }
    (directory / "lmConf-1.json").write_text(json.dumps(portal))

    main = directory / "lemonldap-ng.ini"
    main.write_text(f"""
[all]
logLevel = error
logger = Lemonldap::NG::Common::Logger::Std
[configuration]
type = File
dirName = {directory}
[portal]
languages = en
staticPrefix = /static
templateDir = {ROOT}/usr/share/lemonldap-ng/portal/templates
""")
    return main


def start_portal(configuration: Path) -> subprocess.Popen[bytes]:
    modules = [ROOT / "usr/share/perl5", *ROOT.glob("usr/lib/*/perl5/*")]
    modules += [*ROOT.glob("usr/share/perl/*"), *ROOT.glob("usr/lib/*/perl/*")]
    environment = {
        **os.environ,
        "PERL5LIB": os.pathsep.join(map(str, modules)),
        "LLNG_DEFAULTCONFFILE": str(configuration),
    }
    command = [f"{ROOT}/usr/bin/perl", f"{ROOT}/usr/bin/plackup", "--env", "deployment"]
    command += ["--host", "127.0.0.1", "--port", str(PORT), "--enable-ssl"]
    command += ["--ssl-key-file", "idp.key", "--ssl-cert-file", "idp.pem"]
    command += [f"{ROOT}/usr/share/lemonldap-ng/portal/htdocs/index.psgi"]
    return subprocess.Popen(command, env=environment)


class Browser:
    """A user of the demo, whose password is their name."""

    def __init__(self, account: str) -> None:
        self.account = account
        tls = HTTPSHandler(context=ssl.create_default_context(cafile="idp-ca.pem"))
        self.opener = build_opener(tls, HTTPCookieProcessor())
        self.opener.addheaders = [("Accept", "text/html")]

    def open(self, url: str, form: dict[str, str] | None = None) -> tuple[str, str]:
        """Returns the URL and the text of the page after all redirects."""
        data = urlencode(form).encode() if form else None
        with self.opener.open(url, data, timeout=WAIT_S) as response:
            return response.url, response.read().decode()

    def authorize(self, url: str) -> str:
        """Submits the forms for the password and the consent, and returns the last page."""
        url, page = self.open(url)
        for _form in ("password", "consent"):
            if not url.startswith(ISSUER):
                break
            fields = dict(re.findall(r'type="hidden"[^>]* name="(\w+)"[^>]* value="([^"]*)"', page))
            if 'name="password"' in page:
                fields |= {"user": self.account, "password": self.account}
            url, page = self.open(url, fields)
        return page


def setUpModule() -> None:
    directory = Path("lemonldap").absolute()
    directory.mkdir()
    portal = start_portal(write_configuration(directory))
    unittest.addModuleCleanup(portal.wait)
    unittest.addModuleCleanup(portal.terminate)

    def is_listening() -> bool:
        assert portal.poll() is None, "the portal failed to start"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", PORT)) == 0

    wait_until(is_listening, "the portal listens")
    _url, keys = Browser("").open(f"{ISSUER}/oauth2/jwks")
    Path("jwks.json").write_text(keys)


class LemonLdap(ProfileTest):
    """Each test has one of the demo's three accounts, and a user and a profile of that name."""

    def prepare(self, account: str, client: str) -> None:
        self.name = account
        self.browser = Browser(account)
        operator("user", "create", account, "--name", account, "--type", "owner")
        operator("user", "edit", account, "--external-id", account)
        options = ["--issuer", ISSUER, "--keys", "jwks.json", "--user", "sub"]
        operator("org", "issuer", "set", "lemonldap", *options, "--sign-in-client", client)
        self.addCleanup(operator, "org", "issuer", "remove", "lemonldap")

    def login(self, *options: str) -> Result:
        """Signs in by browser, which is the default because the provider has no device codes."""
        command = ["bailiwick", "--dev", "login", "--sso", "--as", self.name, *options]
        command += ["--issuer-ca", "idp-ca.pem", "--timeout", f"{WAIT_S}s"]
        pipe = subprocess.PIPE
        with subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True) as process:
            assert process.stdout and process.stderr
            notes = ""
            for line in process.stderr:
                notes += line
                if line.startswith(ISSUER):
                    self.assertIn("You can close this tab", self.browser.authorize(line.strip()))
            return Result(command, process.wait(), process.stdout.read(), notes)

    def assert_refreshes(self) -> None:
        self.wait_for_expiry()
        self.assertEqual(self.whoami()["user"], self.name)

    def test_an_offline_sign_in_is_refreshed_until_logout(self) -> None:
        self.prepare("dwho", "offline")
        self.assertIn("signed in as user dwho", self.assert_succeeds(self.login()))
        self.assert_refreshes()
        self.browser.open(f"{ISSUER}/?logout=1")
        self.assert_refreshes()

        Path("copy").write_text((CONFIG / "dwho.token").read_text())
        self.assert_succeeds(self.as_user("logout"))
        self.assert_fails(self.as_user("whoami"), "you have logged out")
        self.assert_fails(run("--dev", "--token-file", "copy", "whoami"), "not a valid credential")

    def test_an_online_sign_in_ends_with_the_session_at_the_provider(self) -> None:
        self.prepare("rtyler", "session")
        self.assert_succeeds(self.login())
        self.assert_refreshes()

        self.browser.open(f"{ISSUER}/?logout=1")
        self.wait_for_expiry()
        self.assert_fails(self.as_user("whoami"), "rejected the refresh token", "login --sso")

    def test_offline_access_needs_a_consent_unless_the_client_bypasses_it(self) -> None:
        self.prepare("msmith", "consent")
        result = self.login()
        self.assert_succeeds(result)
        self.assertRegex(result.stderr, "no refresh token.* --offline-access consent")

        self.wait_for_expiry()
        self.assert_succeeds(self.login("--offline-access", "consent"))
        self.assert_refreshes()
