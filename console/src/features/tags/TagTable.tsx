// The catalogue's rows. Only rows that are rendered load their numbers.

import { Text } from "@mantine/core";
import { useMemo } from "react";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { hasValue } from "@/api/people";
import { useSession } from "@/api/session";
import { useAdvanced } from "@/app/advanced";
import { go, Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { PeopleCount } from "@/ui/PeopleCount";
import { groupStart, isOrdered } from "../people-panel/groups";
import { seesHealth, useHealth } from "../tag-health/queries";
import { Score } from "../tag-health/Score";
import { useT as useHealthT } from "../tag-health/texts";
import { stateOf } from "./catalogue";
import { StateBadge } from "./StateBadge";
import { sparkHeights } from "./spark";
import { useSummary } from "./summaries";
import classes from "./Tags.module.css";
import { useT } from "./texts";
import { useTagValues } from "./values";
import { kindName } from "./words";

const SPARK_BARS = 10;

function Coverage({ tag }: { tag: Tag }) {
  const [t, f] = [useT(), useFormat()];
  const { data, error, isFetching } = useSummary(tag);
  if (error) return <span className={classes.note}>{t("summaryFailed")}</span>;
  if (!data) return <span aria-busy={isFetching} />;
  return (
    <>
      <PeopleCount
        count={data.withValue}
        people={{ tree: hasValue(tag.name) }}
        title={t("hasValue", { tag: f.name(tag) })}
      />
      <div className={classes.note}>{f.share(data.withValue, data.population)}</div>
    </>
  );
}

function Spark({ tag }: { tag: Tag }) {
  const [f, values] = [useFormat(), useTagValues()];
  const { data } = useSummary(tag);
  if (!data) return null;
  const ordered = isOrdered(tag.kind);
  const sorted = values.sorted(tag.name, data.groups, ({ group }) => groupStart(group));
  const groups = ordered ? data.groups : sorted.slice(0, SPARK_BARS);
  const [first, last] = [groups[0]?.group, groups.at(-1)?.group];
  if (!first || !last) return "—";
  const [low, high] = [
    first.values.case === "bin" ? first.values.value.low : first.values.value,
    last.values.case === "bin" ? last.values.value.high : last.values.value,
  ];
  const words = ordered
    ? `${values.text(tag.name, low)} – ${values.text(tag.name, high)}`
    : f.list(groups.slice(0, 3).map(({ group }) => values.group(tag.name, group)));
  const heights = sparkHeights(groups, tag.kind);
  return (
    <div className={classes.spark}>
      <svg
        width={56}
        height={20}
        viewBox={`0 0 ${Math.max(SPARK_BARS, groups.length)} 1`}
        preserveAspectRatio="none"
        aria-hidden
      >
        <path
          d={heights.map((height, x) => `M${x} 1v-${Math.max(height, 0.06)}h.75V1z`).join("")}
        />
      </svg>
      <span title={words}>{words}</span>
    </div>
  );
}

interface Props {
  tags: Tag[];
  /** The values that match the search, by tag. */
  values: ReadonlyMap<string, string[]>;
  /** The number of definitions that read each tag. */
  readers: ReadonlyMap<string, number>;
}

export function TagTable({ tags, values, readers }: Props) {
  const [t, f] = [useT(), useFormat()];
  const { can, scope } = useSession();
  const [healthT, scored] = [useHealthT(), seesHealth(useSession())];
  const report = useHealth(scored ? [] : undefined).data;
  const advanced = useAdvanced();
  const mayCount = can("count");
  const columns = useMemo((): Column<Tag>[] => {
    function name(tag: Tag) {
      const matched = values.get(tag.name);
      const note = matched ? t("matchedValues", { values: f.list(matched) }) : tag.name;
      return (
        <div className={classes.name}>
          <Link plain to={paths.tag(tag.name)} title={f.name(tag)}>
            {f.name(tag)}
          </Link>
          {(matched || advanced) && note !== f.name(tag) && (
            <div className={classes.note} data-match={matched && true}>
              {note}
            </div>
          )}
        </div>
      );
    }
    const freshness = (tag: Tag) =>
      stateOf(tag) !== "published" || tag.live ? (
        <StateBadge tag={tag} />
      ) : (
        <Text span c="dimmed" title={`${f.time(tag.newest?.asOfUnixUs)} ${f.zone}`}>
          {f.ago(tag.newest?.asOfUnixUs)}
        </Text>
      );
    const numbers: Column<Tag>[] = [
      {
        key: "coverage",
        header: t("column.coverage"),
        align: "right",
        width: 116,
        cell: (tag) => (tag.newest ? <Coverage tag={tag} /> : "—"),
        // The list has no statistics for a caller with a row scope.
        sortBy: scope ? undefined : (tag) => tag.newest?.rows,
      },
      {
        key: "distribution",
        header: t("column.distribution"),
        width: "22%",
        cell: (tag) => (tag.newest ? <Spark tag={tag} /> : "—"),
      },
    ];
    const health = new Map(report?.tags.map((each) => [each.name, each]));
    // The health report also counts campaigns and deliveries.
    const readersOf = ({ name }: Tag) => health.get(name)?.readers ?? readers.get(name);
    const score: Column<Tag> = {
      key: "score",
      header: healthT("score"),
      width: 76,
      cell(tag) {
        const found = health.get(tag.name);
        return found && <Score compact health={found} />;
      },
      sortBy: (tag) => health.get(tag.name)?.score,
    };
    return [
      { key: "tag", header: t("column.tag"), cell: name, sortBy: f.name },
      {
        key: "kind",
        header: t("column.kind"),
        width: 92,
        cell: (tag) => (
          <Text span c="dimmed">
            {kindName(t, tag.kind)}
          </Text>
        ),
        sortBy: (tag) => tag.kind,
      },
      ...(mayCount ? numbers : []),
      {
        key: "freshness",
        header: t("column.freshness"),
        width: 132,
        cell: freshness,
        sortBy: (tag) => tag.newest?.asOfUnixUs,
      },
      ...(scored ? [score] : []),
      {
        key: "usage",
        header: t("column.usage"),
        align: "right",
        width: 80,
        cell: (tag) => f.number(readersOf(tag)),
        sortBy: readersOf,
      },
    ];
  }, [t, f, values, readers, mayCount, scope, healthT, scored, report, advanced]);
  return (
    <DataTable
      label={t("title")}
      rows={tags}
      columns={columns}
      rowKey={(tag) => tag.name}
      onRowClick={(tag) => go(paths.tag(tag.name))}
      maxHeight="100%"
      rowHeight={48}
    />
  );
}
