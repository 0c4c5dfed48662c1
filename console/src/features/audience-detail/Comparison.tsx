// Two audiences side by side: their overlap, and paired bars with the greatest difference first.
import { Group, Stack, Text } from "@mantine/core";
import { UserX } from "lucide-react";
import type { ReactNode } from "react";
import { allOf } from "@/api/people";
import { Bar } from "@/charts/Bar";
import { PeopleMark } from "@/charts/PeopleMark";
import { type Audience, baselineTree, useTraits } from "@/features/people-panel/queries";
import {
  type Titled,
  TraitCount,
  TraitFilters,
  TraitList,
  TraitTag,
  TraitValue,
  useTraitFilter,
  useTraitPeople,
} from "@/features/people-panel/TraitList";
import { useT as usePanelT } from "@/features/people-panel/texts";
import {
  baselineShare,
  byDifference,
  difference,
  isComparable,
  type Trait,
  targetShare,
} from "@/features/people-panel/traits";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { BaselineSelect, useBaseline } from "./AudienceSelect";
import classes from "./Detail.module.css";
import { exactlyIn, inBoth, letterOf } from "./overlaps";
import { useT } from "./texts";
import { type Compared, useCompare } from "./useCompare";

const COLORS = ["var(--series-1)", "var(--series-2)"];

export function Comparison({ audience, ownKey }: { audience: Audience; ownKey?: string }) {
  const t = useT();
  const other = useBaseline("with", "rest", audience);
  const filter = useTraitFilter();
  const traits = useTraits(audience.tree, other.people);
  const sizes = useCompare([
    audience,
    { tree: baselineTree(other.people, audience.tree), title: other.title },
  ]);
  return (
    <Stack gap="sm">
      <Group gap="xs">
        <BaselineSelect label={t("compare.with")} choice={other} except={ownKey} />
        <TraitFilters filter={filter} tags={traits.data?.response.tags} />
      </Group>
      <Loaded query={sizes} height={24}>
        {(compared) => <Sizes compared={compared} />}
      </Loaded>
      <Text size="xs" c="dimmed">
        {t("compare.note")}
      </Text>
      <Loaded query={traits} height={400}>
        {(result) =>
          result.response.baseline === 0n ? (
            <Empty icon={UserX} title={t("compare.emptyB", { audience: other.title })} />
          ) : (
            <TraitList result={result} filter={filter} rank={byDifference}>
              {(rows) => (
                <PairedBars
                  traits={rows}
                  a={{ tree: result.target, title: audience.title }}
                  b={{ tree: result.baseline, title: other.title }}
                  onTag={filter.setTag}
                />
              )}
            </TraitList>
          )
        }
      </Loaded>
    </Stack>
  );
}

function Sizes({ compared: { sides, response } }: { compared: Compared }) {
  const t = useT();
  const trees = sides.map(({ tree }) => tree);
  const [a = "", b = ""] = sides.map(({ title }) => title);
  const both = inBoth(response, 0, 1);
  const only = (position: number, label: string, audiences: string) => (
    <Size label={label}>
      <PeopleCount
        count={inBoth(response, position, position) - both}
        people={{ tree: exactlyIn(trees, [position]) }}
        title={t("overlap.only", { audiences })}
      />
    </Size>
  );
  return (
    <Group gap="4px 24px" data-testid="compare-sizes">
      {sides.map(({ tree, title }, position) => (
        <Group key={letterOf(position)} gap="xs" wrap="nowrap">
          <span className={classes.swatch} style={{ background: COLORS[position] }} />
          <Text fw={600}>{letterOf(position)}</Text>
          <Text truncate maw={280}>
            {title}
          </Text>
          <PeopleCount count={response.counts[position]} people={{ tree }} title={title} />
        </Group>
      ))}
      {both > 0n && only(0, t("compare.onlyA"), a)}
      <Size label={t("compare.both")}>
        <PeopleCount
          count={both}
          people={{ tree: allOf(...trees) }}
          title={t("overlap.pair", { a, b })}
        />
      </Size>
      {both > 0n && only(1, t("compare.onlyB"), b)}
    </Group>
  );
}

function Size({ label, children }: { label: string; children: ReactNode }) {
  return (
    <Group gap="xs" wrap="nowrap">
      <Text c="dimmed">{label}</Text>
      {children}
    </Group>
  );
}

interface BarsProps {
  traits: Trait[];
  a: Titled;
  b: Titled;
  onTag(name: string): void;
}

function PairedBars({ traits, a, b, onTag }: BarsProps) {
  const [t, panel, f] = [useT(), usePanelT(), useFormat()];
  function points({ value }: Trait) {
    if (!isComparable(value))
      return (
        <Text span c="dimmed">
          {t("compare.few")}
        </Text>
      );
    const size = (Math.abs(difference(value)) * 100).toFixed(1);
    const sign = size === "0.0" ? "" : difference(value) > 0 ? "+" : "−";
    return t("compare.points", { points: sign + size });
  }
  const peopleOf = useTraitPeople();
  const bars = (trait: Trait) => (
    <div className={classes.pair}>
      <span>A</span>
      <PeopleMark count={trait.value.target} {...peopleOf(trait, a)}>
        <Bar share={targetShare(trait.value)} color={COLORS[0]} />
      </PeopleMark>
      <span>{f.share(trait.value.target, trait.value.targetWithValue)}</span>
      <span>B</span>
      <PeopleMark count={trait.value.baseline} {...peopleOf(trait, b)}>
        <Bar share={baselineShare(trait.value)} color={COLORS[1]} />
      </PeopleMark>
      <span>{f.share(trait.value.baseline, trait.value.baselineWithValue)}</span>
    </div>
  );
  return (
    <DataTable
      label={t("compare.label")}
      rows={traits}
      rowKey={(trait) => trait.key}
      rowHeight={48}
      columns={[
        {
          key: "tag",
          header: panel("tgi.tag"),
          cell: (trait) => <TraitTag trait={trait} onTag={onTag} />,
        },
        { key: "value", header: panel("tgi.value"), cell: (trait) => <TraitValue trait={trait} /> },
        { key: "bars", header: t("compare.share"), width: "40%", cell: bars },
        { key: "difference", header: t("compare.difference"), align: "right", cell: points },
        {
          key: "a",
          header: t("compare.peopleA"),
          align: "right",
          cell: (trait) => <TraitCount trait={trait} side={a} count={trait.value.target} />,
        },
        {
          key: "b",
          header: t("compare.peopleB"),
          align: "right",
          cell: (trait) => <TraitCount trait={trait} side={b} count={trait.value.baseline} />,
        },
      ]}
    />
  );
}
