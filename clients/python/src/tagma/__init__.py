"""Tagma from Python: count audiences, read people into pandas, push events out of it.

    import tagma

    client = tagma.Client("127.0.0.1:7700")
    loyal = client.count("frequency >= 3")
    people = client.members("frequency >= 3", with_tags=["city", "total"], at=tagma.at(loyal))

Beside the client lie the stubs of every service, as `tagma.segment.v1.segment_service_pb2`, for
what it has no method for: see `Client.call`.
"""

from tagma.client import Client, Expression, Profile, ReadAt, at
from tagma.definitions import TagRunError
from tagma.errors import PermissionDeniedError, TagmaError, TlsError, UnauthenticatedError
from tagma.exports import Exported
from tagma.loads import LoadError
from tagma.lookup import Lookup
from tagma.push import Pushed

__all__ = [
    "Client",
    "Exported",
    "Expression",
    "LoadError",
    "Lookup",
    "PermissionDeniedError",
    "Profile",
    "Pushed",
    "ReadAt",
    "TagRunError",
    "TagmaError",
    "TlsError",
    "UnauthenticatedError",
    "at",
]
