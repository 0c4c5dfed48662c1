"""The results of `Client.lookup` and `Client.lookup_many`."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable

from tagma.profile.v1.profile_service_pb2 import LookupRequest, LookupResponse


@dataclasses.dataclass(frozen=True)
class Lookup:
    """One person's tag values and segment memberships."""

    person: str
    """The person as requested: `type:value` or `oneid:N`."""
    oneid: int | None
    """`None`: no person whom the caller may see matches."""
    tags: dict[str, str | None]
    """Each requested tag's value as text, or `None` if the person has no value."""
    segments: dict[str, bool | None]
    """Whether the person is in each requested segment, or `None` if it has a problem."""
    problem: str | None
    """Why `person` can never identify a person, for example because it is masked."""
    problems: dict[str, str]
    """The error of each segment that could not be evaluated for the person."""
    log_index: int
    """The log index that was read."""
    as_of_unix_us: int
    """The value of `now()`, in microseconds since the Unix epoch."""


def names(argument: str, values: Iterable[str]) -> list[str]:
    """The values of a list argument. A bare string would be read as a list of characters."""
    if isinstance(values, str):
        raise TypeError(f"`{argument}` must be a list of strings, not one string")
    return list(values)


def results(request: LookupRequest, response: LookupResponse) -> list[Lookup]:
    """One result per requested person. An unknown person has no values and is in no segment."""
    tags, segments = list(request.tags), list(request.segments)
    return [
        Lookup(
            person=person,
            oneid=found.oneid or None,
            tags={tag: found.tags.get(tag) for tag in tags},
            segments={
                name: found.segments.get(name) if found.oneid else False for name in segments
            },
            problem=found.problem or None,
            problems={segments[failed.segment]: failed.problem for failed in found.problems},
            log_index=response.log_index,
            as_of_unix_us=response.as_of_unix_us,
        )
        for person, found in zip(request.people, response.people, strict=True)
    ]
