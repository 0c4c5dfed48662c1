"""Builds deploy/docker/Dockerfile with buildah on a locally made base, and imports the image."""

import re
import shutil
import tempfile
from pathlib import Path

from common import ROOT, run

REPOSITORY = "localhost/tagma"
# Two names for one image: changing the tag is a rolling upgrade.
TAGS = ["current", "next"]


def build(program: Path, tools: Path) -> None:
    with tempfile.TemporaryDirectory(dir=tools / "state") as name:
        work = Path(name)
        helpers = f"[engine]\nhelper_binaries_dir = ['{tools}/debian/usr/lib/podman']\n"
        (work / "containers.conf").write_text(helpers)
        buildah = ["env", f"CONTAINERS_CONF={work}/containers.conf", f"TMPDIR={work}", "buildah"]
        buildah += ["--storage-driver=vfs", f"--root={work}/root", f"--runroot={work}/run"]
        policy = f"--signature-policy={tools}/conda/etc/containers/policy.json"
        options = ["build", policy, "--pull=never", "--isolation=chroot"]

        # Like the default base image, this one has glibc and no shell.
        for library in re.findall(r"(/\S+) \(0x", run("ldd", program)):
            target = work / "base/files" / library.lstrip("/")
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, target)
        (work / "base/Dockerfile").write_text("FROM scratch\nCOPY files /\nENV PATH=/usr/local/bin")
        run(*buildah, *options, "--tag=localhost/base", work / "base")

        context = work / "context" / run("dpkg", "--print-architecture").strip()
        context.mkdir(parents=True)
        shutil.copy(program, context / "tagma")
        options += [f"--file={ROOT}/deploy/docker/Dockerfile", f"--tag={REPOSITORY}"]
        options += ["--build-arg=BINARY=prebuilt", "--build-arg=BASE_IMAGE=localhost/base"]
        run(*buildah, *options, context.parent)

        first, second = (f"{REPOSITORY}:{tag}" for tag in TAGS)
        run(*buildah, "push", policy, REPOSITORY, f"docker-archive:{work}/image.tar:{first}")
        run("ctr", "--namespace=k8s.io", "images", "import", work / "image.tar")
        run("ctr", "--namespace=k8s.io", "images", "tag", "--force", first, second)
