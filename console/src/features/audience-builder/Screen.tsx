// The audience builder: finds in the URL what to start from, and keeps the draft there.
import { useCallback, useEffect, useRef, useState } from "react";
import { call, useLoad } from "@/api";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import type { People } from "@/api/people";
import { history, setFragment, useFragmentValue, usePeopleInUrl } from "@/app/navigation";
import { paths } from "@/app/paths";
import { fromExpression } from "@/conditions";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Builder } from "./Builder";
import { useSavedAudience } from "./document";
import { type Draft, emptyDraft, readDraft } from "./draft";
import { useT } from "./texts";

export default function Screen() {
  const [draft, expr, tree, edit] = [
    useFragmentValue("draft"),
    useFragmentValue("expr"),
    useFragmentValue("tree"),
    useFragmentValue("edit"),
  ];
  const people = usePeopleInUrl();
  const url = JSON.stringify([draft, expr, tree, edit]);
  const written = useRef<string>(undefined);
  // A link or Back can change the fragment, and the builder then starts again. Its own writes do not.
  const [start, setStart] = useState({ url, key: 0, draft, people });
  if (url !== start.url)
    setStart(
      url === written.current ? { ...start, url } : { url, key: start.key + 1, draft, people },
    );
  useEffect(() => {
    if (url !== written.current) written.current = undefined;
  }, [url]);

  const keep = useCallback(
    (next: Draft) => {
      if (history.location.pathname !== paths.audienceBuilder()) return;
      const json = JSON.stringify(next);
      written.current = JSON.stringify([json, undefined, undefined, edit]);
      setFragment({ draft: json, expr: undefined, tree: undefined });
    },
    [edit],
  );
  return (
    <Start
      key={start.key}
      json={start.draft}
      people={start.people}
      edit={edit}
      truncated={!!tree && !people}
      onChange={keep}
    />
  );
}

async function draftOf(people: People, signal: AbortSignal): Promise<Draft> {
  if ("tree" in people) return { mode: "cards", cards: fromExpression(people.tree) };
  const { outcome } = await call(SegmentService.method.parse, people, { signal });
  return outcome.case === "tree"
    ? { mode: "cards", cards: fromExpression(outcome.value), text: people.expr }
    : { ...emptyDraft(), mode: "text", text: people.expr, textEdited: true };
}

interface StartProps {
  json?: string;
  people?: People;
  edit?: string;
  truncated: boolean;
  onChange(draft: Draft): void;
}

function Start({ json, people, edit, truncated, onChange }: StartProps) {
  const t = useT();
  const { query, saved } = useSavedAudience(edit);
  const source = people ?? (saved && { expr: saved.keys.expr });
  const [initial, setInitial] = useState(
    () => (json && readDraft(json)) || (people || edit ? undefined : emptyDraft()),
  );
  const [broken] = useState(() => truncated || (!!json && !readDraft(json)));
  // Once the builder is shown, a refresh must not unmount it.
  const shown = useRef(false);
  const loaded = useLoad(
    ["start draft", source],
    ({ signal }) => draftOf(source ?? { expr: "" }, signal),
    {
      enabled: !initial && !!source && (!edit || !!saved),
      gcTime: 0,
    },
  );
  if (!initial && loaded.data)
    setInitial({ ...loaded.data, revision: saved && String(saved.revision) });

  // A draft outlives its saved audience: if that was deleted, the draft can be saved as a new one.
  if (initial && (!edit || !query.isPending || shown.current)) {
    shown.current = true;
    return <Builder initial={initial} saved={saved} brokenLink={broken} onChange={onChange} />;
  }
  return (
    <Page
      title={edit ? t("title.edit", { name: edit }) : t("title")}
      parent={{ label: t("audiences"), to: paths.audiences() }}
    >
      {edit && !saved ? (
        <Loaded query={query}>{() => null}</Loaded>
      ) : (
        <Loaded query={loaded}>{() => null}</Loaded>
      )}
    </Page>
  );
}
