// A plan in words: what changes, who enters and leaves, and what else reads it.

import { Badge, Box, Group, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useBusinessEvents } from "@/api/businessEvents";
import { useSegments, useTags } from "@/api/catalog";
import type {
  MetricEffect,
  PlannedChange,
  PlanResponse,
  SegmentEffect,
} from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { useAdvanced, useOneIdTitle } from "@/app/advanced";
import { Link } from "@/app/navigation";
import { definitionPath, paths } from "@/app/paths";
import { metricValue } from "@/features/business-events/metrics";
import { useMessageText } from "@/i18n/errors";
import { type Named, useFormat } from "@/i18n/format";
import { CodeBlock } from "./CodeBlock";
import { DataTable } from "./DataTable";
import { usePersonName } from "./PersonLink";
import { Section } from "./Section";
import { useT } from "./texts";
import { Warnings } from "./Warnings";

function useDisplayName(): (document: string, name: string) => string {
  const [f, tags, segments] = [useFormat(), useTags().data?.tags, useSegments().data?.segments];
  const { events, metrics } = useBusinessEvents().data ?? {};
  const lists: Record<string, Named[] | undefined> = {
    tag: tags,
    segment: segments,
    business_event: events,
    metric: metrics,
  };
  return (document, name) => {
    const known = lists[document];
    return f.name(known?.find((item) => item.name === name) ?? { name });
  };
}

/** The effects say more to most readers, and an event's sources are long. */
function Keys({ folded, children }: { folded: boolean; children: ReactNode }) {
  const t = useT();
  const advanced = useAdvanced();
  if (advanced && !folded) return children;
  return (
    <details>
      <summary style={{ cursor: "pointer" }}>{t(advanced ? "plan.keys" : "plan.details")}</summary>
      {children}
    </details>
  );
}

function Change({ change }: { change: PlannedChange }) {
  const [t, displayName] = [useT(), useDisplayName()];
  const kind = change.change === "added" || change.change === "removed" ? change.change : "changed";
  return (
    <Stack gap="xs">
      <Group gap="xs">
        <Badge color={{ added: "green", changed: "yellow", removed: "red" }[kind]}>
          {t(`plan.${kind}`)}
        </Badge>
        <Text fw={600}>{displayName(change.document, change.name)}</Text>
      </Group>
      <Keys folded={change.document === "business_event"}>
        {kind === "added" && change.keys.length > 0 && (
          <CodeBlock>
            {change.keys
              .map(({ key, after }) => `${key}: ${after?.replaceAll("\n", "\n  ")}`)
              .join("\n")}
          </CodeBlock>
        )}
        {kind !== "added" &&
          change.keys.map(({ key, before, after }) => (
            <Box
              key={key}
              display="grid"
              style={{ gridTemplateColumns: "1fr 1fr", gap: "2px 8px" }}
            >
              <Text size="xs" c="dimmed">
                {t("plan.keyBefore", { key })}
              </Text>
              <Text size="xs" c="dimmed">
                {t("plan.keyAfter", { key })}
              </Text>
              <CodeBlock>{before ?? "—"}</CodeBlock>
              <CodeBlock>{after ?? "—"}</CodeBlock>
            </Box>
          ))}
      </Keys>
      {change.readers.length > 0 && (
        <Group gap="4px 12px">
          <Text c="dimmed">{t("plan.readers")}</Text>
          {change.readers.map(({ document, name }) => {
            const to = definitionPath(document, name);
            const key = `${document} ${name}`;
            return to ? (
              <Link key={key} to={to} target="_blank">
                {displayName(document, name)}
              </Link>
            ) : (
              <span key={key}>{name}</span>
            );
          })}
        </Group>
      )}
    </Stack>
  );
}

function Example({ oneid, number }: { oneid: bigint; number: number }) {
  const [t, { name }] = [useT(), usePersonName(oneid)];
  const titleOf = useOneIdTitle();
  return (
    <Link to={paths.person(oneid)} target="_blank" title={titleOf(oneid)} style={{ minWidth: 24 }}>
      {name ?? t("plan.example", { number })}
    </Link>
  );
}

function Movement({ sign, count, sample }: { sign: string; count: bigint; sample: bigint[] }) {
  const f = useFormat();
  if (count === 0n) return "0";
  return (
    <>
      {sign}
      {f.number(count)}
      <Group gap="0 6px" justify="flex-end" fz="xs" lh="24px" maw={168} ml="auto">
        {sample.map((oneid, index) => (
          <Example key={oneid} oneid={oneid} number={index + 1} />
        ))}
      </Group>
    </>
  );
}

function Effects({ effects }: { effects: SegmentEffect[] }) {
  const [t, f, displayName] = [useT(), useFormat(), useDisplayName()];
  const messageText = useMessageText();
  const name = ({ name, problem, problemDetail, unknownTags }: SegmentEffect) => (
    <>
      {displayName("segment", name)}
      {problem && (
        <Text size="xs" c="var(--danger)">
          {t("plan.problem", { problem: messageText(problem, problemDetail) })}
        </Text>
      )}
      {unknownTags.length > 0 && (
        <Text size="xs" c="dimmed">
          {t("plan.unknownTags", {
            tags: f.list(unknownTags.map((tag) => displayName("tag", tag))),
          })}
        </Text>
      )}
    </>
  );
  return (
    <Section flush>
      <DataTable
        label={t("plan.effects")}
        rows={effects}
        rowKey={(effect) => effect.name}
        maxHeight={280}
        columns={[
          { key: "name", header: t("plan.audience"), cell: name },
          {
            key: "before",
            header: t("plan.before"),
            align: "right",
            cell: (e) => f.number(e.before),
          },
          {
            key: "entered",
            header: t("plan.entered"),
            align: "right",
            cell: (e) => <Movement sign="+" count={e.entered} sample={e.enteredSample} />,
          },
          {
            key: "left",
            header: t("plan.left"),
            align: "right",
            cell: (e) => <Movement sign="−" count={e.left} sample={e.leftSample} />,
          },
          {
            key: "after",
            header: t("plan.after"),
            align: "right",
            cell: (e) => <b>{f.number(e.problem ? undefined : e.after)}</b>,
          },
        ]}
      />
    </Section>
  );
}

function Totals({ effects }: { effects: MetricEffect[] }) {
  const t = useT();
  const f = useFormat();
  function after(effect: MetricEffect) {
    const text = metricValue(f, effect.format, effect.after);
    return effect.after === effect.before ? text : <b>{text}</b>;
  }
  return (
    <Section flush>
      <DataTable
        label={t("plan.totals")}
        rows={effects}
        rowKey={({ name }) => name}
        columns={[
          { key: "name", header: t("plan.totals"), cell: f.name },
          {
            key: "before",
            header: t("plan.before"),
            align: "right",
            cell: ({ format, before }) => metricValue(f, format, before),
          },
          { key: "after", header: t("plan.after"), align: "right", cell: after },
        ]}
      />
    </Section>
  );
}

/** `withoutEffects`: the server has omitted the audiences, which this user may not count. */
export function PlanSummary({
  plan,
  withoutEffects,
}: {
  plan: PlanResponse;
  withoutEffects?: boolean;
}) {
  const t = useT();
  const changes = plan.changes.filter(({ change }) => change !== "unchanged");
  if (changes.length === 0) return <Text c="dimmed">{t("plan.unchanged")}</Text>;
  return (
    <Stack>
      {changes.map((change) => (
        <Change key={`${change.document} ${change.name}`} change={change} />
      ))}
      {plan.metrics.length > 0 && <Totals effects={plan.metrics} />}
      {plan.segments.length > 0 ? (
        <Effects effects={plan.segments} />
      ) : (
        !withoutEffects && <Text c="dimmed">{t("plan.noEffects")}</Text>
      )}
      {plan.deliveries.length > 0 && (
        <Group gap="0 12px">
          <Text c="dimmed">{t("plan.deliveries")}</Text>
          {plan.deliveries.map(({ kind, name, title }) => (
            <Link key={`${kind} ${name}`} to={definitionPath(kind, name) ?? ""} target="_blank">
              {title || name}
            </Link>
          ))}
        </Group>
      )}
      {plan.people && (
        <Text>
          {t("plan.identities", { merged: plan.people.merged, split: plan.people.split })}
        </Text>
      )}
      <Warnings of={plan} />
    </Stack>
  );
}
