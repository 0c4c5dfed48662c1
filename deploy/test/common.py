"""Paths, subprocesses, polling and the test runner that both suites use."""

import shlex
import subprocess
import time
import traceback
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

TESTS = Path(__file__).resolve().parent
ROOT = TESTS.parents[1]
CHART = ROOT / "deploy/helm/tagma"
COMMAND_TIMEOUT_SECONDS = 600


class Failure(Exception):
    """A check has failed."""


def expect(condition: object, message: str) -> None:
    if not condition:
        raise Failure(message)


def expect_equal(actual: object, expected: object, what: str) -> None:
    expect(actual == expected, f"{what}: expected {expected!r}, found {actual!r}")


def attempt(
    *command: str | Path, stdin: str = "", env: Mapping[str, str] | None = None, cwd: Path = ROOT
) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command,
        input=stdin,
        env=env,
        cwd=cwd,
        capture_output=True,
        text=True,
        timeout=COMMAND_TIMEOUT_SECONDS,
    )


def run(
    *command: str | Path, stdin: str = "", env: Mapping[str, str] | None = None, cwd: Path = ROOT
) -> str:
    """Returns the standard output of a command that must succeed."""
    result = attempt(*command, stdin=stdin, env=env, cwd=cwd)
    shown = shlex.join(map(str, command))
    expect(result.returncode == 0, f"`{shown}` failed:\n{result.stdout}{result.stderr}")
    return result.stdout


def expect_rejection(result: subprocess.CompletedProcess[str], message: str) -> None:
    expect(
        result.returncode != 0 and message in result.stderr,
        f"`{shlex.join(map(str, result.args))}` must fail with `{message}`:\n{result.stderr}",
    )


def wait_until(check: Callable[[], object], seconds: float) -> None:
    """Polls until `check` no longer raises a `Failure`."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            check()
            return
        except Failure as failure:
            if time.monotonic() > deadline:
                raise Failure(f"after {seconds} s: {failure}") from None
        time.sleep(1)


def run_tests(tests: Sequence[Callable[[], None]], *, stop_at_failure: bool) -> bool:
    """Runs tests and reports them in the format of Rust's test harness, which xtask counts."""
    print(f"running {len(tests)} tests", flush=True)
    failed = 0
    for test in tests:
        if failed and stop_at_failure:
            print(f"test {test.__name__} ... FAILED (not run, because an earlier step failed)")
            failed += 1
            continue
        started = time.monotonic()
        outcome = "ok"
        try:
            test()
        except Exception as error:
            print(error if isinstance(error, Failure) else traceback.format_exc())
            outcome = "FAILED"
            failed += 1
        seconds = time.monotonic() - started
        print(f"test {test.__name__} ... {outcome} ({seconds:.1f} s)", flush=True)
    result = "FAILED" if failed else "ok"
    print(f"test result: {result}. {len(tests) - failed} passed; {failed} failed; 0 ignored")
    return not failed
