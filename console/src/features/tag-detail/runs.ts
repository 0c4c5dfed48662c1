// The runs of one tag. They are read from the server, so their progress survives a reload.
import { useEffect, useRef } from "react";
import { refresh, useReadPoint, useRpc } from "@/api";
import { RunState, type Tag, type TagRun, TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";

const BUSY_POLL_MS = 500;
const IDLE_POLL_MS = 10_000;

/** Whether the run is later than the tag's newest version and its last failure. */
export function isNewerThanTag(run: TagRun, { newest, failing }: Tag): boolean {
  return run.asOfUnixUs > (newest?.asOfUnixUs ?? 0n) && run.run > (failing?.run ?? 0n);
}

export function useRuns(tag: Tag) {
  const { data } = useRpc(
    TagService.method.listRuns,
    {},
    {
      refetchInterval: ({ state }) =>
        state.data?.runs[0]?.state === RunState.RUNNING ? BUSY_POLL_MS : IDLE_POLL_MS,
    },
  );
  const own = data?.runs.filter(({ tags }) => tags.includes(tag.name));
  const running = own?.find(({ state }) => state === RunState.RUNNING);
  // A run names only its first tags, so a larger one may include this tag too.
  const ended = data?.runs.find(
    ({ state, tags, tagCount }) =>
      state !== RunState.RUNNING && (tags.includes(tag.name) || tagCount > tags.length),
  );

  // The first ended run counts too: it may have ended after the tag was read.
  const seen = useRef<bigint>(undefined);
  const endedRun = ended?.run;
  const unseen = ended !== undefined && isNewerThanTag(ended, tag);
  const loaded = data !== undefined;
  useEffect(() => {
    if (!loaded || seen.current === (endedRun ?? 0n)) return;
    if (seen.current !== undefined || unseen) refresh();
    seen.current = endedRun ?? 0n;
  }, [loaded, endedRun, unseen]);

  // The distribution must be that of the version that the page names.
  const [published, readIndex] = [tag.newest?.logIndex, useReadPoint()?.logIndex];
  useEffect(() => {
    if (published !== undefined && readIndex !== undefined && published > readIndex)
      refresh(published);
  }, [published, readIndex]);

  return { running, last: own?.find(({ state }) => state !== RunState.RUNNING) };
}
