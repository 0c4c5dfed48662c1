"""Installs the suites' tools into a cache directory. Nothing is installed system-wide."""

import shutil
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from common import TESTS, attempt, run


class Unavailable(Exception):
    """The machine lacks something, which the message names, and the suite is skipped."""


def require(*programs: str) -> None:
    missing = [program for program in programs if not shutil.which(program)]
    if missing:
        raise Unavailable(", ".join(missing))


def install_once(directory: Path, packages: Sequence[str], install: Callable[[], None]) -> Path:
    """Calls `install` unless `directory` already has exactly these packages."""
    stamp, listed = directory / "packages.txt", "\n".join(packages)
    if not stamp.exists() or stamp.read_text() != listed:
        print(f"installing tools into {directory}", flush=True)
        shutil.rmtree(directory, ignore_errors=True)
        directory.parent.mkdir(parents=True, exist_ok=True)
        install()
        stamp.write_text(listed)
    return directory


def conda(directory: Path, packages: Sequence[str]) -> Path:
    def install() -> None:
        require("micromamba")
        channel = ["--override-channels", "--channel", "conda-forge"]
        run("micromamba", "create", "--yes", "--prefix", directory, *channel, *packages)

    return install_once(directory, packages, install)


def debian(directory: Path, packages: Sequence[str]) -> Path:
    """Unpacks the packages, so that none of their services starts."""

    def install() -> None:
        require("apt-get", "dpkg-deb")
        directory.mkdir()
        if attempt("apt-get", "download", *packages, cwd=directory).returncode != 0:
            if attempt("apt-get", "update").returncode != 0:
                raise Unavailable("current package lists (apt-get update)")
            run("apt-get", "download", *packages, cwd=directory)
        for archive in list(directory.glob("*.deb")):
            run("dpkg-deb", "--extract", archive, directory)
            archive.unlink()

    return install_once(directory, packages, install)


def python(directory: Path) -> Path:
    """Returns the interpreter of a virtual environment with requirements.txt."""
    packages = (TESTS / "requirements.txt").read_text().split()

    def install() -> None:
        if attempt(sys.executable, "-m", "venv", directory).returncode != 0:
            raise Unavailable("python3 with venv and pip")
        run(directory / "bin/python", "-m", "pip", "install", *packages)

    return install_once(directory, packages, install) / "bin/python"
