"""Signs in to a dev cluster through oidc-provider. Run it with `scripts/test-api sso`."""

import fcntl
import json
import os
import re
import select
import ssl
import struct
import subprocess
import termios
import time
from pathlib import Path
from unittest.mock import patch
from urllib.error import HTTPError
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

ISSUER = os.environ["SSO_ISSUER"]
# As the standard says, the provider ignores `offline_access` from a browser without a consent.
BY_BROWSER = ("--browser", "--offline-access", "consent")


def trust(issuer: str, client: str) -> None:
    options = ["--issuer", ISSUER, "--keys", "jwks.json", "--user", "email"]
    operator("org", "issuer", "set", issuer, *options, "--sign-in-client", client)


class Browser:
    """Follows redirects and submits forms, as a user who accepts or declines."""

    def __init__(self, account: str, consents: bool = True) -> None:
        tls = HTTPSHandler(context=ssl.create_default_context(cafile="idp-ca.pem"))
        self.opener = build_opener(tls, HTTPCookieProcessor())
        self.opener.addheaders = [
            ("x-account", account),
            ("x-consent", "yes" if consents else "no"),
        ]

    def open(self, url: str, form: dict[str, str] | None = None) -> str:
        data = urlencode(form).encode() if form else None
        try:
            with self.opener.open(url, data, timeout=WAIT_S) as response:
                return str(response.read().decode())
        except HTTPError as error:
            return error.read().decode()

    def enter_code(self, url: str, code: str) -> None:
        page = self.open(url)
        for _step in ("enter", "confirm"):
            hidden = dict(re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', page))
            page = self.open(url, {**hidden, "user_code": code})


class Console:
    """The console in a pseudo-terminal."""

    def __init__(self, profile: str) -> None:
        self.terminal, child = os.openpty()
        fcntl.ioctl(child, termios.TIOCSWINSZ, struct.pack("HHHH", 30, 120, 0, 0))
        command = ["bailiwick", "--profile", profile]
        self.process = subprocess.Popen(command, stdin=child, stdout=child, stderr=child)
        os.close(child)

    def screen(self) -> str:
        """Redraws the screen, and returns its text without spaces."""
        os.write(self.terminal, b"\x0c")
        output, deadline = b"", time.monotonic() + 0.5
        while select.select([self.terminal], [], [], max(deadline - time.monotonic(), 0))[0]:
            output += os.read(self.terminal, 65536)
        return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]|\s", "", output.decode(errors="replace"))

    def wait_for(self, text: str) -> None:
        try:
            wait_until(lambda: text.replace(" ", "") in self.screen(), f"the console shows {text}")
        except AssertionError as error:
            error.add_note(f"it shows: {self.screen()}")
            raise

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        os.close(self.terminal)


def setUpModule() -> None:
    Path("accounts.json").write_text("{}")
    trust("company", "bailiwick-cli")


class SingleSignOn(ProfileTest):
    """Each test has a user, an account and a profile of the same name."""

    users = 0

    def setUp(self) -> None:
        SingleSignOn.users += 1
        self.name = f"sso-{self.users}"
        email = f"{self.name}@example.com"
        operator("user", "create", self.name, "--name", "Test", "--email", email, "--type", "owner")
        self.account(email=email, verified=True, enabled=True, lifetime_s=600)
        self.account(refreshes_id_token=True)

    def account(self, **fields: str | int) -> None:
        accounts = json.loads(Path("accounts.json").read_text())
        accounts.setdefault(self.name, {}).update(fields)
        Path("accounts.new").write_text(json.dumps(accounts))
        Path("accounts.new").replace("accounts.json")

    def login(self, *options: str, consents: bool = True, again: bool = False) -> Result:
        first = ["--dev", "--as", self.name, "--issuer-ca", "idp-ca.pem"]
        command = ["bailiwick", "login", "--sso", *options]
        command += ["--profile", self.name] if again else first
        pipe, browser = subprocess.PIPE, Browser(self.name, consents)
        with subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True) as process:
            assert process.stdout and process.stderr
            notes = ""
            for line in process.stderr:
                notes += line
                if device := re.search(r"open (\S+) on any device and enter the code (\S+)", line):
                    browser.enter_code(device[1], device[2])
                elif line.startswith(ISSUER):
                    self.assertRegex(line, "code_challenge_method=S256")
                    self.assertIn("You can close this tab", browser.open(line.strip()))
            return Result(command, process.wait(), process.stdout.read(), notes)

    def sign_in(self, again: bool = False) -> None:
        self.assert_succeeds(self.login(*BY_BROWSER, again=again))

    def test_the_device_code_is_the_default_without_a_browser(self) -> None:
        result = self.login()
        self.assertIn("enter the code", result.stderr)
        self.assertIn(f"signed in as user {self.name}", self.assert_succeeds(result))
        self.assertRegex(self.as_user("whoami").stdout, r"(?s)Single sign-on: company.*expires")
        self.assertIn(self.whoami()["credential"], self.as_user("credential", "list").stdout)
        self.assertIn("sso login", operator("audit", "list", "--actor", f"user:{self.name}"))

    def test_a_client_secret_is_given_once(self) -> None:
        trust("confidential", "with-secret")
        self.addCleanup(operator, "org", "issuer", "remove", "confidential")
        self.account(lifetime_s=SHORT_LIFETIME_S)
        options = ["--issuer", "confidential", *BY_BROWSER]
        self.assert_fails(self.login(*options), "--client-secret-file")
        Path("secret").write_text("s3cret+/&\r\n", encoding="utf-16")
        self.assert_succeeds(self.login(*options, "--client-secret-file", "secret"))
        Path("secret").unlink()
        self.wait_for_expiry()
        self.assertEqual(self.whoami()["user"], self.name)
        self.assert_succeeds(self.as_user("logout"))
        self.assert_succeeds(self.login("--device-code", again=True))

    def test_a_browser_is_opened_if_there_is_one(self) -> None:
        opened = Path("opened")
        with patch.dict(os.environ, BROWSER=f"sh -c 'echo \"$0\" > {opened}'"):
            result = self.login()
        self.assert_succeeds(result)
        wait_until(lambda: opened.exists() and ISSUER in opened.read_text(), "the URL is opened")
        self.assertIn(opened.read_text(), result.stderr)

    def test_a_browser_signs_in_and_logout_revokes_both_tokens(self) -> None:
        self.sign_in()
        self.assert_succeeds(self.as_user("zone", "create", self.name, "--name", self.name))
        own = ["credential", "create", "user", "kept", "--user", self.name]
        self.assert_fails(self.as_user(*own), "for its own user")
        active = self.session()["active"]
        for file in CONFIG.glob(f"{self.name}.*"):
            self.assertEqual(file.stat().st_mode & 0o777, 0o600, file)

        self.assert_succeeds(self.as_user("logout"))
        self.assertIsNone(self.session()["active"])
        self.assertFalse((CONFIG / f"{self.name}.token").exists())
        self.assert_fails(self.as_user("whoami"), f"--profile {self.name} login --sso")
        Path("copy").write_text(active["token"])
        self.assert_fails(run("--dev", "--token-file", "copy", "whoami"), "not a valid credential")
        grant = {"grant_type": "refresh_token", "refresh_token": active["refresh_token"]}
        reply = Browser("").open(f"{ISSUER}/token", {**grant, "client_id": "bailiwick-cli"})
        self.assertIn("invalid_grant", reply)

        self.sign_in(again=True)
        self.assertEqual(self.whoami()["user"], self.name)

    def test_concurrent_commands_refresh_an_expired_sign_in(self) -> None:
        self.account(lifetime_s=SHORT_LIFETIME_S)
        self.sign_in()
        first = self.session()["active"]
        self.wait_for_expiry()
        self.account(lifetime_s=600)
        command = ["bailiwick", "--profile", self.name, "whoami"]
        processes = [subprocess.Popen(command, stdout=subprocess.DEVNULL) for _ in range(6)]
        self.assertEqual([process.wait() for process in processes], [0] * 6)
        second = self.session()["active"]
        self.assertEqual(first["token"], second["token"])
        self.assertNotEqual(first["refresh_token"], second["refresh_token"])
        entries = operator("audit", "list", "--actor", f"user:{self.name}")
        self.assertEqual(entries.count("sso refresh"), 1, entries)

    def test_a_user_who_is_disabled_at_the_provider_loses_access(self) -> None:
        self.account(lifetime_s=SHORT_LIFETIME_S)
        self.sign_in()
        self.account(enabled=False)
        self.wait_for_expiry()
        self.assert_fails(self.as_user("whoami"), "signed_out", "invalid_grant", "login --sso")

    def test_a_revoked_sign_in_is_not_refreshed(self) -> None:
        self.account(lifetime_s=SHORT_LIFETIME_S)
        result = self.login(*BY_BROWSER, "--json")
        operator("credential", "revoke", json.loads(self.assert_succeeds(result))["credential"])
        wait_until(lambda: "revoked or replaced" in self.as_user("whoami").stderr, "it is refused")

    def test_a_sign_in_without_a_refresh_token_ends(self) -> None:
        self.account(lifetime_s=SHORT_LIFETIME_S)
        notes = self.login("--browser").stderr
        self.assertRegex(notes, "no refresh token.* --offline-access consent")
        self.wait_for_expiry()
        self.assert_fails(self.as_user("whoami"), "no refresh token", "login --sso")

    def test_a_profile_remembers_how_to_ask_for_a_refresh_token(self) -> None:
        def refreshes(*options: str, again: bool = True) -> bool:
            # A user's ID token must be newer than their last, and its time is in whole seconds.
            time.sleep(1)
            result = self.login("--json", *options, again=again)
            return bool(json.loads(self.assert_succeeds(result))["refreshes"])

        self.assertTrue(refreshes("--device-code", again=False))
        self.assertTrue(refreshes(*BY_BROWSER))
        self.assertTrue(refreshes("--browser"))
        self.assertFalse(refreshes("--device-code", "--offline-access", "omit"))
        self.assertFalse(refreshes("--device-code"))

    def test_a_rejected_offline_scope_is_dropped_once(self) -> None:
        self.addCleanup(trust, "company", "bailiwick-cli")
        retry = "trying again without `offline_access`"
        for flow in (BY_BROWSER, ("--device-code",)):
            trust("company", "no-email")
            result = self.login(*flow)
            self.assert_fails(result, "invalid_scope")
            self.assertEqual(result.stderr.count(retry), 1, result.stderr)

            trust("company", "online")
            time.sleep(1)
            result = self.login(*flow)
            self.assert_succeeds(result)
            self.assertRegex(result.stderr, f"(?s){retry}.*no refresh token")
            self.assertNotIn("--offline-access consent", result.stderr)

    def test_a_refresh_without_an_id_token_does_not_blame_a_scope(self) -> None:
        self.account(lifetime_s=SHORT_LIFETIME_S, refreshes_id_token=False)
        self.sign_in()
        self.wait_for_expiry()
        result = self.as_user("whoami")
        self.assert_fails(result, "issued no new ID token", "login --sso")
        self.assertNotIn("scope", result.stderr)

    def test_the_console_refreshes_until_its_user_is_suspended(self) -> None:
        self.account(lifetime_s=SHORT_LIFETIME_S)
        self.sign_in()
        first_expiry_ms = self.session()["active"]["lifetime"]["until_ms"]
        console = Console(self.name)
        self.addCleanup(console.close)
        console.wait_for("Harbour")
        wait_until(
            lambda: self.session()["active"]["lifetime"]["from_ms"] > first_expiry_ms,
            "the console has refreshed beyond the first expiry",
        )
        console.wait_for("Recent changes")

        operator("user", "suspend", self.name)
        console.wait_for("Signed out")
        console.wait_for("suspended")
        self.assert_fails(self.as_user("whoami"), "suspended")
        self.assert_fails(self.login("--browser", again=True), "suspended")

        self.account(enabled=False)
        operator("user", "resume", self.name)
        console.wait_for("invalid_grant")
        self.account(enabled=True, lifetime_s=600)
        self.sign_in(again=True)
        console.wait_for("Recent changes")

    def test_a_refused_sign_in_names_its_cause_and_saves_nothing(self) -> None:
        for flow in ("--browser", "--device-code"):
            self.assert_fails(self.login(flow, consents=False), "denied")
        self.account(verified=False)
        self.assert_fails(self.login("--browser"), "verified")
        self.account(verified=True, email="nobody@example.com")
        self.assert_fails(self.login("--browser"), "no user")
        login = ["--dev", "login", "--sso", "--as", self.name]
        self.assert_fails(run(*login), "--issuer-ca")
        self.assert_fails(run(*login, "--issuer-ca", "idp-ca.pem", "--timeout", "1s"), "in time")
        self.assert_fails(run(*login, "--org", "other"), "does not offer single sign-on")
        self.assertEqual(list(CONFIG.glob(f"{self.name}.*")), [])

    def test_one_of_several_issuers_is_chosen_and_its_removal_ends_the_sign_in(self) -> None:
        trust("partner", "another-client")
        self.addCleanup(trust, "company", "bailiwick-cli")
        self.addCleanup(operator, "org", "issuer", "remove", "partner")
        self.assert_fails(self.login("--browser"), "--issuer company", "--issuer partner")
        self.assert_succeeds(self.login("--browser", "--issuer", "company"))
        operator("org", "issuer", "remove", "company")
        self.assert_fails(self.as_user("whoami", "--at", "linearizable"), "issuer was removed")
