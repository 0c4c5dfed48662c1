// The charts that open an audience's profile: its main tags beside the baseline.
import { Group, Text } from "@mantine/core";
import { Fragment } from "react";
import type { TagInfo } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { PeopleMark } from "@/charts/PeopleMark";
import { groupStart, isNumeric } from "@/features/people-panel/groups";
import { type Audience, type Baseline, useTraits } from "@/features/people-panel/queries";
import { type Titled, TraitValue, useTraitPeople } from "@/features/people-panel/TraitList";
import {
  baselineShare,
  type Trait,
  targetShare,
  valuesOfTag,
} from "@/features/people-panel/traits";
import { useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import classes from "./Portrait.module.css";
import { portraitTags, ROWS_MAX, roundEdges } from "./portraitTags";
import { useT } from "./texts";

interface Props {
  audience: Audience;
  baseline: Baseline;
  baselineTitle: string;
}

export function Portrait(props: Props) {
  // The TGI table below loads the same query, and shows its errors.
  const { data } = useTraits(props.audience.tree, props.baseline);
  const tags = data ? portraitTags(data.response.tags, data.traits) : [];
  if (!data || tags.length === 0) return null;
  const groups = tags.map((tag) => ({ tag: tag.name, edges: roundEdges(tag, data.traits) }));
  return <Charts {...props} groups={groups} />;
}

function Charts({
  audience,
  baseline,
  baselineTitle,
  groups,
}: Props & { groups: { tag: string; edges?: string[] }[] }) {
  const query = useTraits(
    audience.tree,
    baseline,
    groups.map(({ tag, edges }) => ({ tag, bins: edges && { case: "edges", value: { edges } } })),
  );
  return (
    <Loaded query={query} height={400}>
      {(result) => (
        <>
          <Group gap="4px 16px">
            <span className={classes.legend}>{audience.title}</span>
            <span className={classes.legend} data-baseline>
              {baselineTitle}
            </span>
          </Group>
          <div className={classes.charts} data-testid="portrait">
            {result.response.tags.map((tag) => (
              <TagChart
                key={tag.name}
                tag={tag}
                traits={valuesOfTag(result.traits, tag.name)}
                target={{ tree: result.target, title: audience.title }}
              />
            ))}
          </div>
        </>
      )}
    </Loaded>
  );
}

function TagChart({ tag, traits, target }: { tag: TagInfo; traits: Trait[]; target: Titled }) {
  const [t, f, values, peopleOf] = [useT(), useFormat(), useTagValues(), useTraitPeople()];
  const present = traits.filter(({ value }) => value.target > 0n || value.baseline > 0n);
  const largest = present.toSorted((a, b) => Number(b.value.target - a.value.target));
  const kept = present.filter((trait) => largest.indexOf(trait) < ROWS_MAX);
  const rows = isNumeric(tag.kind)
    ? kept
    : values.sorted(tag.name, kept, ({ value }) => groupStart(value.group));
  const scale = Math.max(
    ...rows.flatMap(({ value }) => [targetShare(value), baselineShare(value)]),
  );
  const width = (share: number) => ({ width: `${(100 * share) / scale}%` });
  const known = t("portrait.known", { people: f.number(traits[0]?.value.targetWithValue) });
  const more = present.length - rows.length;
  return (
    <Section
      title={f.name(tag)}
      description={more > 0 ? `${known} · ${t("portrait.more", { count: more })}` : known}
    >
      <div className={classes.rows}>
        {rows.map((trait) => {
          const { value } = trait;
          const people = { count: value.target, ...peopleOf(trait, target) };
          return (
            <Fragment key={trait.key}>
              <TraitValue trait={trait} />
              <PeopleMark {...people} className={classes.bars}>
                <div style={width(targetShare(value))} />
                <div style={width(baselineShare(value))} />
              </PeopleMark>
              <PeopleCount {...people}>{f.share(value.target, value.targetWithValue)}</PeopleCount>
              <Text span size="xs" c="dimmed" title={t("portrait.baseline")}>
                {f.share(value.baseline, value.baselineWithValue)}
              </Text>
            </Fragment>
          );
        })}
      </div>
    </Section>
  );
}
