// Highlighting and completion of the segment language in CodeMirror.
import {
  type Completion,
  type CompletionSource,
  snippetCompletion,
} from "@codemirror/autocomplete";
import { SQLDialect } from "@codemirror/lang-sql";
import type { Extension } from "@codemirror/state";
import { call, readAt } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { eventName, findColumn, tagKind, type Vocabulary } from "@/conditions/vocabulary";
import type { Named } from "@/i18n/format";
import { matches } from "@/ui/pinyin";
import { type CompletionPlace, completionPlace } from "./completion";

const KEYWORDS =
  "and or not in between like is null true false case when then else end interval date timestamp select exists from where join on distinct".split(
    " ",
  );

/** Each function as a snippet, in which `#{…}` marks a place to fill in. */
const FUNCTIONS = [
  "segment('#{}')",
  "list('#{}')",
  "now()",
  "today()",
  "has_any(#{tag}, '#{}')",
  "has_all(#{tag}, '#{}')",
  "contains(#{text}, '#{}')",
  "prefix(#{text}, '#{}')",
  "lower(#{text})",
  "coalesce(#{value}, #{fallback})",
  "days_between(#{from}, today())",
  "days_until_anniversary(#{date})",
  "date_trunc('#{month}', #{date})",
  "year(#{date})",
  "quarter(#{date})",
  "month(#{date})",
  "day(#{date})",
  "day_of_week(#{date})",
  "hour(#{time})",
  "top(#{tag}, n => 1000)",
  "sample(percent => 10, seed => 1)",
  "bucket(0, 10, 1)",
  "growth(#{current}, #{base})",
  "sequence('(?1).*(?2)', #{table}, #{first}, #{second})",
  "previous(#{tag})",
  "at_version(#{tag}, #{version})",
  "path_step(1, #{table}, #{start})",
  "funnel_step(INTERVAL '7 days', #{table}, #{first}, #{second}, mode => 'once')",
  "EXISTS (SELECT 1 FROM #{table} WHERE #{})",
];
const AGGREGATES = [
  "count(*)",
  ...["sum", "avg", "min", "max", "first", "last"].map((name) => `${name}(#{column})`),
];
const OPTIONS_MAX = 100;

const nameOf = (snippet: string) => snippet.replace(/ ?\(.*/, "");
const dialect = SQLDialect.define({
  keywords: KEYWORDS.join(" "),
  builtin: [...FUNCTIONS, ...AGGREGATES].map(nameOf).join(" "),
});

function named(
  v: Vocabulary,
  items: Iterable<Named>,
  typed: string,
  inString = false,
): Completion[] {
  const starts = (item: Named) => Number(item.name.startsWith(typed.toLowerCase()));
  return [...items]
    .filter((item) =>
      matches(typed, item.name, v.f.name(item), ...Object.values(item.display ?? {})),
    )
    .sort((a, b) => starts(b) - starts(a))
    .map((item) => ({
      label: item.name,
      detail: v.f.name(item) === item.name ? undefined : v.f.name(item),
      apply: !inString && KEYWORDS.includes(item.name) ? `"${item.name}"` : undefined,
    }));
}

function names(v: Vocabulary, table: string | undefined, typed: string): Completion[] {
  const starts = (label: string) => label.toLowerCase().startsWith(typed.toLowerCase());
  const definition = v.tables.get(table ?? "");
  const declared = [
    definition?.time && "ts",
    definition?.event && definition.event !== "event" && "event",
  ];
  const columns = [
    ...declared.flatMap((name) => (name ? [{ name }] : [])),
    ...(definition?.columns ?? []),
  ];
  const keywords = KEYWORDS.filter((keyword) => typed && keyword !== "exists" && starts(keyword));
  const functions = [...(table === undefined ? [] : AGGREGATES), ...FUNCTIONS]
    .filter(starts)
    .map((snippet) =>
      snippetCompletion(snippet, {
        label: nameOf(snippet),
        detail: snippet.slice(nameOf(snippet).length).replace(/#\{(.*?)\}/g, "$1"),
      }),
    );
  const fields = named(v, table === undefined ? v.tags.values() : columns, typed);
  const prefixed = fields.filter(({ label }) => starts(label));
  // After a complete keyword, Enter must start a new line and not accept a suggestion.
  if (keywords.includes(typed.toLowerCase())) return [];
  return [
    ...prefixed,
    ...keywords.map((keyword) => ({ label: keyword.toUpperCase() })),
    ...functions,
    ...fields.slice(prefixed.length),
  ];
}

async function values(
  v: Vocabulary,
  place: CompletionPlace & { kind: "value" },
  signal: AbortSignal,
): Promise<Completion[]> {
  const { field, table, typed, quoted } = place;
  const column = table === undefined ? undefined : findColumn(v, table, field);
  const isText =
    table === undefined
      ? ["category", "set", "text"].includes(tagKind(v, field) ?? "")
      : column?.type === "text";
  if (!isText) return [];
  const source = column
    ? { case: "column" as const, value: { table, name: column.name } }
    : { case: "tag" as const, value: field };
  const request = { source, search: typed.slice(0, 200), limit: 50, at: await readAt() };
  const response = await call(InsightService.method.suggestValues, request, { signal });
  return response.values.map(({ value, people }) => {
    const display = table && field === "event" ? eventName(v, table, value) : value;
    const escaped = value.replaceAll("'", "''");
    return {
      label: value,
      detail: `${display === value ? "" : `${display} · `}${v.f.compact(people)}`,
      apply: quoted ? escaped : `'${escaped}'`,
    };
  });
}

export function segmentLanguage(v: Vocabulary): Extension {
  const autocomplete: CompletionSource = async (context) => {
    const place = completionPlace(context.state.doc.toString(), context.pos);
    if (!place || (place.kind === "name" && !place.typed && !context.explicit)) return null;
    const aborter = new AbortController();
    context.addEventListener("abort", () => aborter.abort(), { onDocChange: true });
    const { typed } = place;
    const lists = { segment: v.segments, list: v.lists, table: v.tables };
    const options =
      place.kind === "value"
        ? // Without suggestions the value can still be typed, and the count reports a lost connection.
          await values(v, place, aborter.signal).catch(() => [])
        : place.kind === "name"
          ? names(v, place.table, typed)
          : named(v, lists[place.kind].values(), typed, place.kind !== "table");
    return { from: place.from, options: options.slice(0, OPTIONS_MAX), filter: false };
  };
  return [dialect.language, dialect.language.data.of({ autocomplete })];
}
