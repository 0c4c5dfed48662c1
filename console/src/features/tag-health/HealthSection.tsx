// One tag's score with its reasons, usage and history.
import { Divider, Group, Stack, Text } from "@mantine/core";
import type { HealthDay, TagHealth } from "@/api/gen/tagma/tag/v1/tag_health_service_pb";
import { Chart } from "@/charts/Chart";
import { useFormat } from "@/i18n/format";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { useHealth } from "./queries";
import { Duplicates, Score, useHealthWords } from "./Score";
import { useT } from "./texts";

function History({ days }: { days: HealthDay[] }) {
  const [t, f] = [useT(), useFormat()];
  return (
    <Chart
      label={t("history")}
      height={180}
      option={(colors) => ({
        tooltip: { trigger: "axis" },
        legend: { show: true, top: 0 },
        grid: { top: 36 },
        xAxis: { type: "category", data: days.map(({ date }) => date.slice(5)) },
        yAxis: [
          { type: "value", min: 0, max: 100 },
          { type: "value", minInterval: 1, splitLine: { show: false } },
        ],
        series: [
          { type: "line", name: t("score"), data: days.map(({ score }) => score ?? null) },
          {
            type: "bar",
            name: t("dailyQueries"),
            yAxisIndex: 1,
            itemStyle: { color: colors.dimmed, opacity: 0.4 },
            data: days.map(({ queries }) => Number(queries)),
          },
        ],
      })}
      table={{
        columns: [t("date"), t("score"), t("dailyQueries")],
        rows: days.map(({ date, score, queries }) => [date, f.number(score), f.number(queries)]),
      }}
    />
  );
}

function Details({ health }: { health: TagHealth }) {
  const [t, f, words] = [useT(), useFormat(), useHealthWords()];
  return (
    <Stack gap="sm">
      {health.findings.length === 0 && <Text c="dimmed">{t("noFindings")}</Text>}
      {health.findings.map((finding) => (
        <div key={finding.reason}>
          <Group justify="space-between">
            <Text fw={600}>{words.word("reason", finding.reason)}</Text>
            {finding.points > 0 && <Text>{f.number(-finding.points)}</Text>}
          </Group>
          <Text c="dimmed">{words.detail(finding)}</Text>
        </div>
      ))}
      <Divider />
      <Facts
        items={[
          { label: t("queries"), value: f.number(health.queries) },
          { label: t("lastQueried"), value: health.lastQueried },
          health.duplicates.length > 0 && {
            label: t("overlaps"),
            value: <Duplicates health={health} />,
          },
        ]}
      />
      {health.history.length > 1 && <History days={health.history} />}
    </Stack>
  );
}

export function HealthSection({ name }: { name: string }) {
  const [t, query] = [useT(), useHealth([name])];
  const [health, tags] = [query.data?.tags[0], query.data?.unmeasuredTags];
  return (
    <Section
      title={t("title")}
      description={tags ? t("measuring", { tags }) : undefined}
      actions={health && <Score health={health} />}
    >
      <Loaded query={query} height={96}>
        {() => health && <Details health={health} />}
      </Loaded>
    </Section>
  );
}
