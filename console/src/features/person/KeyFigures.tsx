// What a consultant needs first: layer, holdings, last visit, consultant and what to offer.
import { useRead } from "@/api";
import { useBusinessEvent } from "@/api/businessEvents";
import { useTags } from "@/api/catalog";
import {
  type PersonTag,
  ProfileService,
  type SummarizePersonResponse,
} from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { money } from "@/features/business-events/metrics";
import { stageTag, useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { Figure } from "./Figure";
import { useT } from "./texts";

const CONCEPTS = [
  "layer",
  "balance",
  "remaining_sessions",
  "sessions_expiry",
  "last_visit",
  "consultant",
  "next_offer",
];

/** The names of the tags that the summary stands for, so that a page need not repeat them. */
export function useSummarizedTags(): string[] {
  const tags = useTags().data?.tags ?? [];
  return tags.filter(({ concept }) => CONCEPTS.includes(concept)).map(({ name }) => name);
}

interface TagFigureProps {
  id: string;
  tag: PersonTag | undefined;
  format?(value: string): string;
  note?: string | false;
}

function TagFigure({ id, tag, format, note }: TagFigureProps) {
  const t = useT();
  const f = useFormat();
  const values = useTagValues();
  const definition = useTags().data?.tags.find(({ name }) => name === tag?.name);
  if (!tag) return null;
  const { name, value } = tag;
  let text = value && format ? format(value) : values.text(name, value);
  if (value && definition?.kind === "set")
    text = f.list(value.split(";").map((item) => values.label(name, item)));
  const notes = [note, definition?.stale && t("summary.stale")].filter(Boolean);
  return <Figure id={id} label={f.name(tag)} value={text} note={notes.join(" · ")} />;
}

/** Stands in for the layer where no tag has that concept. */
function Stage({ oneid }: { oneid: bigint }) {
  const f = useFormat();
  const values = useTagValues();
  const tag = stageTag(useTags().data?.tags ?? []);
  const found = useRead(
    ProfileService.method.lookup,
    tag && { people: [`oneid:${oneid}`], tags: [tag.name] },
  );
  if (!tag) return null;
  const value = values.text(tag.name, found.data?.people[0]?.tags[tag.name]);
  return <Figure id="stage" label={f.name(tag)} value={value} />;
}

function Sessions({ summary: { concepts, asOfUnixUs } }: { summary: SummarizePersonResponse }) {
  const t = useT();
  const f = useFormat();
  const { remaining_sessions: sessions, sessions_expiry: expiry } = concepts;
  if (!sessions) return <TagFigure id="expiry" tag={expiry} />;
  const date = expiry?.value && f.value("timestamp", expiry.value).slice(0, "YYYY-MM-DD".length);
  return (
    <TagFigure
      id="sessions"
      tag={sessions}
      format={(value) => t("summary.sessions", { count: Number(value) })}
      note={date && t(date < f.date(asOfUnixUs) ? "summary.expired" : "summary.expires", { date })}
    />
  );
}

function LastVisit({ summary }: { summary: SummarizePersonResponse }) {
  const t = useT();
  const f = useFormat();
  const definition = useBusinessEvent(summary.visitEvent);
  const visit = summary.events.find(({ businessEvent }) => businessEvent === summary.visitEvent);
  if (!visit || !definition) return <TagFigure id="last" tag={summary.concepts.last_visit} />;
  const at = visit.lastUnixUs;
  return (
    <Figure
      id="last"
      label={t(definition.kind === "purchase" ? "summary.paid" : "summary.last")}
      value={at === undefined ? f.date(at) : f.daysAgo(at, summary.asOfUnixUs)}
      note={at !== undefined && `${f.date(at)} · ${f.name(definition)}`}
    />
  );
}

export function KeyFigures({ summary }: { summary: SummarizePersonResponse }) {
  const f = useFormat();
  const { layer, balance, consultant, next_offer: offer } = summary.concepts;
  return (
    <>
      {layer ? <TagFigure id="stage" tag={layer} /> : <Stage oneid={summary.oneid} />}
      <TagFigure id="balance" tag={balance} format={(value) => money(f, value)} />
      <Sessions summary={summary} />
      <LastVisit summary={summary} />
      <TagFigure id="consultant" tag={consultant} />
      <TagFigure id="offer" tag={offer} />
    </>
  );
}
