"""Python environments that are installed once, into the user's cache."""

import fcntl
import os
import shutil
import subprocess
import sys
import zlib
from pathlib import Path

# Exit code on a machine that cannot create an environment. The tests skip on it.
NO_VENV = 3


def enter(packages: list[str]) -> None:
    """Restarts the running script in an environment with `packages`, unless it is in one.

    Dependencies are not installed: `packages` must list those that are used.
    """
    name = f"peers-{zlib.crc32(' '.join(packages).encode()):08x}"
    if os.environ.get("TAGMA_PEER") == name:
        return
    cache = os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache"
    folder = Path(cache) / "tagma" / "python" / name
    folder.parent.mkdir(parents=True, exist_ok=True)
    with open(folder.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "complete").exists():
            install(folder, packages)
    python = folder / "bin" / "python"
    os.environ["TAGMA_PEER"] = name
    os.execv(python, [str(python), *sys.argv])


def install(folder: Path, packages: list[str]) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    try:
        subprocess.run([sys.executable, "-m", "venv", folder], check=True, stdout=sys.stderr)
    except subprocess.CalledProcessError:
        sys.exit(NO_VENV)
    pip = ["-m", "pip", "install", "--quiet", "--no-deps", "--no-cache-dir", "--no-compile"]
    subprocess.run([folder / "bin" / "python", *pip, *packages], check=True, stdout=sys.stderr)
    (folder / "complete").touch()
