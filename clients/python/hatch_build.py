"""Compiles the protos of Tagma into the package while it is built: nobody edits or keeps stubs.

They lie in `proto/` of the repository, or of the source distribution. For each `.proto` there are
messages (`_pb2.py`), their types for editors and type checkers (`_pb2.pyi`) and services
(`_pb2_grpc.py`). Nothing is written beside the sources.
"""

import pathlib
import tempfile

import grpc_tools
from grpc_tools import protoc
from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class Stubs(BuildHookInterface):
    """Adds the stubs to a wheel."""

    def initialize(self, version, build_data):
        """Makes them in a folder that lives as long as the build."""
        if version == "editable":
            raise ValueError("editable installs are not supported: install without -e")
        root = pathlib.Path(self.root).resolve()
        places = [root / "proto", root.parents[1] / "proto"]
        protos = next((place for place in places if (place / "tagma").is_dir()), None)
        if protos is None:
            raise FileNotFoundError(f"no Tagma .proto files in {places[0]} or {places[1]}")
        # Removed when the process of the build ends.
        self.made = tempfile.TemporaryDirectory()
        compile_protos(protos, pathlib.Path(self.made.name))
        build_data["force_include"][f"{self.made.name}/tagma"] = "tagma"


def compile_protos(protos, out):
    """Compiles every .proto below a folder into Python modules below another one."""
    files = sorted(str(path.relative_to(protos)) for path in protos.glob("tagma/**/*.proto"))
    includes = [protos, pathlib.Path(grpc_tools.__file__).parent / "_proto"]
    flags = [f"--proto_path={path}" for path in includes]
    flags += [f"--{kind}_out={out}" for kind in ("python", "pyi", "grpc_python")]
    if protoc.main(["protoc", *flags, *files]) != 0:
        raise RuntimeError("protoc failed to compile the .proto files")
