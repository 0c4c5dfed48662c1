// The result of a dry run: how many people each rule removes, and how many remain.
import { Group, Stack, Text } from "@mantine/core";
import type { PlanDeliveryResponse } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { Bar } from "@/charts/Bar";
import { useWords } from "@/features/deliveries/words";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { zoneOffset } from "@/ui/zoneLabel";
import { useT } from "./texts";

interface Props {
  plan: PlanDeliveryResponse;
  audience: string;
  mode: "send" | "sync";
}

export function DryRun({ plan, audience, mode }: Props) {
  const [t, f, words] = [useT(), useFormat(), useWords()];
  const isDrawn = plan.removed.some(({ outcome, people }) => outcome === "held_out" && people > 0n);
  let left = plan.audience;
  const rules = plan.removed
    .filter(({ people }) => people > 0n)
    .map(({ outcome, reason, people, expr }) => {
      left -= people;
      const name = reason ? words.name("reason", reason) : words.name("outcome", outcome);
      return { name, removed: people, expr, left };
    });
  const rows = [
    { name: t("audience"), removed: 0n, expr: audience, left: plan.audience },
    ...rules,
  ];
  return (
    <Stack gap="sm">
      <Group gap="0 12px" align="baseline" role="status">
        <Text fz={32} fw={600} lh="40px" data-testid="recipients">
          {f.number(plan.recipients)}
        </Text>
        <Text c="dimmed" flex={1}>
          {t(`recipients.${mode}`, { count: plan.recipients })}
        </Text>
        {plan.endsUnixUs !== undefined && plan.recipients > 0n && (
          <Text c="dimmed" title={f.zone}>
            {t("ends", { time: `${f.time(plan.endsUnixUs)} ${zoneOffset(f.zone)}` })}
          </Text>
        )}
      </Group>
      <Section flush>
        <DataTable
          label={t("step.review")}
          rows={rows}
          rowKey={(_, index) => index}
          columns={[
            { key: "rule", header: t("rule"), cell: ({ name }) => name },
            {
              key: "removed",
              header: t("removed"),
              align: "right",
              cell: ({ name, removed, expr }) =>
                removed > 0n && (
                  <PeopleCount count={removed} people={expr ? { expr } : undefined} title={name}>
                    −{f.number(removed)}
                  </PeopleCount>
                ),
            },
            {
              key: "left",
              header: t("left"),
              align: "right",
              cell: ({ name, removed, expr, left }) => (
                <PeopleCount count={left} people={removed ? undefined : { expr }} title={name} />
              ),
            },
            {
              key: "share",
              header: null,
              width: "30%",
              cell: ({ left }) => <Bar share={Number(left) / Number(plan.audience)} />,
            },
          ]}
        />
      </Section>
      <Text size="xs" c="dimmed">
        {t("dryRun.note")} {isDrawn && t("dryRun.drawn")}
      </Text>
    </Stack>
  );
}
