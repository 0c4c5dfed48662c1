"""Looking up any number of people into a DataFrame."""

from __future__ import annotations

from collections.abc import Iterable

import pandas as pd

from tagma import frames
from tagma.base import ClientBase, warn
from tagma.lookup import Lookup, names, results, typed_columns
from tagma.profile.v1.profile_service_pb2 import LookupRequest, LookupResponse
from tagma.profile.v1.profile_service_pb2_grpc import ProfileServiceStub
from tagma.segment.v1.segment_service_pb2 import ReadAt

PEOPLE_PER_CALL = 1_000
OWN_COLUMNS = ["person", "oneid", "problem"]


class BulkLookupMethods(ClientBase):
    """The method of `Client` that adds tags to a table of people."""

    def lookup_frame(
        self,
        people: Iterable[str],
        *,
        tags: Iterable[str] = (),
        segments: Iterable[str] = (),
        typed: bool = False,
        at: ReadAt | None = None,
    ) -> pd.DataFrame:
        """As `lookup_many`, for any number of people, all read at one log index.

        Returns one row per person, in their order and with the index of a Series: `person`,
        `oneid`, `problem`, each tag as text, and each segment as a boolean. A missing value in
        `people` gives a row of missing values. With `typed`, tags have the dtypes of `members`.
        """
        given = names("people", people)
        positions = [position for position, person in enumerate(given) if not pd.isna(person)]
        wanted = [given[position] for position in positions]
        tags, segments = names("tags", tags), names("segments", segments)
        columns = [*OWN_COLUMNS, *tags, *segments]
        if len(set(columns)) < len(columns):
            raise ValueError(f"the columns of the result must have distinct names: {columns}")
        request = LookupRequest(tags=tags, segments=segments, typed=typed, at=at)
        response = LookupResponse()
        found: list[Lookup] = []
        for start in range(0, len(wanted), PEOPLE_PER_CALL):
            request.people[:] = wanted[start : start + PEOPLE_PER_CALL]
            response = self._call(ProfileServiceStub, "Lookup", request, LookupResponse)
            warn(response.warnings)
            found += results(request, response)
            request.at.CopyFrom(
                ReadAt(
                    log_index=response.log_index,
                    as_of_unix_us=response.as_of_unix_us,
                    timezone=request.at.timezone,
                )
            )
        frame = pd.DataFrame(
            {
                "person": pd.array(wanted, "string"),
                "oneid": pd.array([one.oneid for one in found], "Int64"),
                "problem": pd.array([_problem(one) for one in found], "string"),
                **{tag: pd.array([one.tags[tag] for one in found], "string") for tag in tags},
                **{
                    segment: pd.array([one.segments[segment] for one in found], "boolean")
                    for segment in segments
                },
            },
            index=positions,
        )
        if typed:
            for tag, values in typed_columns(self._line, tags, found, response.tag_kinds).items():
                frame[tag] = values.to_pandas(types_mapper=frames.dtype).array
        frame = frame.reindex(range(len(given)))
        if isinstance(people, pd.Series):
            frame.index = people.index
        if found:
            frame.attrs = {"log_index": found[0].log_index, "as_of_unix_us": found[0].as_of_unix_us}
        return frame


def _problem(lookup: Lookup) -> str | None:
    failed = "; ".join(f"{segment}: {error}" for segment, error in lookup.problems.items())
    return lookup.problem or failed or None
