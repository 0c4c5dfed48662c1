// Ten people of the draft, with their values of the tags that it tests.
import { Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import type { UseQueryResult } from "@tanstack/react-query";
import { collect, stream, useLoad } from "@/api";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { expressionOf, type People } from "@/api/people";
import { useSession } from "@/api/session";
import type { Group } from "@/conditions";
import type { Counts } from "@/conditions/counts";
import { allNodes } from "@/conditions/model/walk";
import { tagName, useVocabulary } from "@/conditions/vocabulary";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { PersonLink } from "@/ui/PersonLink";
import classes from "./Builder.module.css";
import { useT } from "./texts";

const PEOPLE = 10n;
const TAGS = 3;
/** Listing people is audited and costs more than a count, so it waits for a pause in the editing. */
const PAUSE_MS = 400;

interface Props {
  people: People;
  group: Group;
  total: UseQueryResult<Counts>;
  timezone?: string;
}

export function Examples({ people, group, total, timezone }: Props) {
  const [t, v] = [useT(), useVocabulary()];
  const permitted = useSession().can("list_members");
  const tested = allNodes(group).flatMap((node) =>
    "tag" in node && !node.disabled && v.tags.get(node.tag)?.newest ? [node.tag] : [],
  );
  // Basic attributes fill the line, so that the examples differ by more than their names.
  const basic = [...v.tags.values()].filter(
    (tag) =>
      tag.newest &&
      tag.kind === "category" &&
      !tag.text &&
      tag.level === "base" &&
      ["public", "internal"].includes(tag.sensitivity),
  );
  const tags = [...new Set([...tested, ...basic.map((tag) => tag.name)])].slice(0, TAGS);
  const [settled] = useDebouncedValue(total.data, PAUSE_MS);
  const count = total.data?.results[0]?.count;
  const ready = settled === total.data && !total.isPlaceholderData && !!count;
  const query = useLoad(
    ["example people", people, tags, timezone],
    async ({ at, signal }) => {
      const request = {
        expression: expressionOf(people),
        at: { ...at, timezone },
        with: tags,
        limit: PEOPLE,
        asText: true,
        forDisplay: true,
      };
      const messages = await collect(stream(SegmentService.method.members, request, { signal }));
      return { tags, rows: messages.flatMap((message) => message.rows) };
    },
    { enabled: permitted && ready, placeholderData: (previous) => previous },
  );
  if (!permitted || count === undefined) return null;

  const header = query.data?.tags.map((tag) => tagName(v, tag)).join(" · ");
  const rows = query.data?.rows.map(({ cells: [oneid, ...cells] }) => {
    const values = cells.map((cell, index) => {
      const tag = query.data.tags[index] ?? "";
      const value = cell.items.length
        ? v.f.list(cell.items.map((item) => v.values.label(tag, item)))
        : v.values.text(tag, cell.text);
      return { value, full: `${tagName(v, tag)}: ${value}` };
    });
    return (
      <li key={oneid?.text} className={classes.line}>
        <PersonLink oneid={oneid?.text ?? ""} />
        <span className={classes.clipped} title={values.map(({ full }) => full).join("\n")}>
          {values.map(({ value }) => value).join(" · ")}
        </span>
      </li>
    );
  });
  return (
    <section>
      <div className={classes.line} style={{ flexWrap: "wrap", rowGap: 0 }}>
        <h2 className={classes.heading}>{t("examples")}</h2>
        <Text className={classes.clipped} size="xs" c="dimmed" ml="auto" title={header}>
          {count > 0n && header}
        </Text>
      </div>
      {count === 0n ? (
        <Text c="dimmed">{t("examples.none")}</Text>
      ) : (
        <ul
          className={classes.list}
          style={{ gap: 2 }}
          aria-label={t("examples")}
          aria-busy={query.isPending || query.isPlaceholderData}
        >
          {rows}
        </ul>
      )}
      <ErrorNotice error={query.error} onRetry={query.refetch} />
    </section>
  );
}
