// The number of people, and their layers by one category tag.

import { Box, Button, Group, Select, Text } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { lazy, Suspense } from "react";
import { useRead, useReadPoint } from "@/api";
import { useSegments } from "@/api/catalog";
import {
  type DistributionResponse,
  InsightService,
} from "@/api/gen/tagma/insight/v1/insight_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { allOf, everybody, hasValue, not, tagIs } from "@/api/people";
import { useSession } from "@/api/session";
import { useFragment } from "@/app/navigation";
import { isUnique, stageTag, useTagValues } from "@/features/tags/values";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import classes from "./Overview.module.css";
import { useT } from "./texts";

// On demand, because the chart library would exceed the start page's size budget.
const Trend = lazy(async () => ({ default: (await import("@/features/trend/Trend")).Trend }));

const SERIES_COLORS = 8;
/** Each series colour is used twice, the second time lighter. */
const LAYERS_MAX = 2 * SERIES_COLORS;

function colorOf(index: number): string {
  const color = `var(--series-${(index % SERIES_COLORS) + 1})`;
  return index < SERIES_COLORS ? color : `color-mix(in srgb, ${color} 50%, var(--surface))`;
}

function Layers({ tag, response }: { tag: Tag; response: DistributionResponse }) {
  const [t, common, f, labels] = [useT(), useCommon(), useFormat(), useTagValues()];
  const { groups = [], withValue: [withValue = 0n] = [] } = response.tags[0] ?? {};
  // A tag with more values than can be told apart shows its largest.
  const shown = groups.length > LAYERS_MAX ? groups.slice(0, SERIES_COLORS) : groups;
  const largest = shown.map(({ group, counts: [count = 0n] }) => ({
    value: group?.values.case === "value" ? group.values.value : "",
    count,
  }));
  const values = labels
    .sorted(tag.name, largest, ({ value }) => value)
    .map(({ value, count }, index) => ({
      label: labels.label(tag.name, value),
      count,
      tree: tagIs(tag, value),
      color: colorOf(index),
    }));
  const rest = [
    {
      label: t("layers.others"),
      count: values.reduce((left, { count }) => left - count, withValue),
      tree: allOf(hasValue(tag.name), ...values.map(({ tree }) => not(tree))),
      color: "var(--muted)",
    },
    {
      label: tag.concept === "layer" ? t("layers.without") : common("noValue"),
      count: response.count - withValue,
      tree: not(hasValue(tag.name)),
      color: "var(--border-strong)",
    },
  ];
  const layers = [...values, ...rest].filter(({ count }) => count > 0n);
  return (
    <>
      <div className={classes.bar} aria-hidden>
        {layers.map(({ label, count, color }) => (
          <div key={color} title={label} style={{ flex: Number(count), background: color }} />
        ))}
      </div>
      <ul className={classes.layers} aria-label={f.name(tag)}>
        {layers.map(({ label, count, tree, color }) => (
          <li key={color}>
            <Group gap={6} wrap="nowrap">
              <span className={classes.swatch} style={{ background: color }} />
              <Text span c="dimmed" truncate title={label}>
                {label}
              </Text>
            </Group>
            <Group gap={6} pl={14} align="baseline">
              <Text span size="lg" fw={600}>
                <PeopleCount
                  count={count}
                  people={{ tree }}
                  title={t("layers.is", { tag: f.name(tag), value: label })}
                />
              </Text>
              <Text span size="xs" c="dimmed">
                {f.share(count, response.count)}
              </Text>
            </Group>
          </li>
        ))}
      </ul>
    </>
  );
}

export function Population({ tags }: { tags: Tag[] }) {
  const [t, common, f, { scope }] = [useT(), useCommon(), useFormat(), useSession()];
  const population = useReadPoint()?.population;
  const [trend, setTrend] = useFragment("trend");
  const audiences = useSegments().data?.segments.length;
  const [chosen, choose] = useLocalStorage<string | null>({
    key: "tagma.overview.layers",
    defaultValue: null,
    getInitialValueInEffect: false,
  });
  const categories = tags.filter((tag) => tag.kind === "category" && tag.newest && !isUnique(tag));
  const tag =
    categories.find(({ name }) => name === chosen) ??
    stageTag(tags) ??
    categories.find(({ level }) => level === "business") ??
    categories[0];
  const distribution = useRead(
    InsightService.method.distribution,
    tag && { tags: [{ tag: tag.name }] },
  );
  const none = (
    <Text c="dimmed" mt="sm">
      {t("layers.none")}
    </Text>
  );
  return (
    <Section>
      <Group justify="space-between" align="flex-start">
        <div>
          <Text c="dimmed">{t(scope ? "people.scoped" : "people")}</Text>
          <Group gap="sm" align="baseline">
            <Text span fz={32} fw={600} lh="40px">
              <PeopleCount
                count={population}
                people={{ tree: everybody }}
                title={common("everybody")}
              />
            </Text>
            <Text span c="dimmed">
              {t("counts", { tags: f.number(tags.length), audiences: f.number(audiences) })}
            </Text>
            {!scope && (
              <Button
                variant="subtle"
                size="compact-sm"
                aria-expanded={Boolean(trend)}
                onClick={() => setTrend(trend ? "" : "1")}
              >
                {t("trend")}
              </Button>
            )}
          </Group>
        </div>
        {tag && (
          <Select
            aria-label={t("layers")}
            w={180}
            searchable
            allowDeselect={false}
            limit={100}
            value={tag.name}
            onChange={choose}
            data={categories.map((each) => ({ value: each.name, label: f.name(each) }))}
          />
        )}
      </Group>
      {tag ? (
        <Loaded query={distribution} height={90} empty={<span />}>
          {(response) => (
            <Layers
              tag={categories.find(({ name }) => name === response.tags[0]?.tag?.name) ?? tag}
              response={response}
            />
          )}
        </Loaded>
      ) : (
        none
      )}
      {trend && (
        <Box mt="md">
          <Suspense>
            <Trend />
          </Suspense>
        </Box>
      )}
    </Section>
  );
}
