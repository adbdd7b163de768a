"""What the tests of single sign-on share, whichever provider they use."""

import json
import os
import subprocess
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

CONFIG = Path(os.environ["XDG_CONFIG_HOME"]) / "bailiwick"
WAIT_S = 60
SHORT_LIFETIME_S = 8

Result = subprocess.CompletedProcess[str]


def run(*arguments: str) -> Result:
    command = ["bailiwick", *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=WAIT_S, check=False)


def operator(*arguments: str) -> str:
    result = run("--dev", "--yes", *arguments)
    assert result.returncode == 0, result.stderr
    return result.stdout


def wait_until(condition: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + WAIT_S
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.1)


class ProfileTest(unittest.TestCase):
    """A test that signs in to the profile `name`."""

    name: str

    def as_user(self, *arguments: str) -> Result:
        return run("--profile", self.name, *arguments)

    def whoami(self) -> dict[str, Any]:
        return dict(json.loads(self.assert_succeeds(self.as_user("whoami", "--json"))))

    def session(self) -> dict[str, Any]:
        return dict(json.loads((CONFIG / f"{self.name}.sso.json").read_text()))

    def wait_for_expiry(self) -> None:
        """Uses a copy of the token, which nothing refreshes."""
        Path("copy").write_text((CONFIG / f"{self.name}.token").read_text())
        copy = ["--dev", "--token-file", "copy", "whoami"]
        wait_until(lambda: "has expired" in run(*copy).stderr, "the credential expires")

    def assert_succeeds(self, result: Result) -> str:
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def assert_fails(self, result: Result, *texts: str) -> None:
        self.assertNotEqual(result.returncode, 0, result.stdout)
        for text in texts:
            self.assertIn(text, result.stderr)
