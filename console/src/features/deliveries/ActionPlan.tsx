// The dry run of one message, task or set: how many people each rule removes, and how many remain.
import { Group, Stack, Text } from "@mantine/core";
import type { PlanDeliveryResponse } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { Bar } from "@/charts/Bar";
import { CouponNeeds } from "@/features/coupons/CouponNeeds";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Facts } from "@/ui/Facts";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { zoneOffset } from "@/ui/zoneLabel";
import { Problem } from "./Badges";
import { useT } from "./texts";
import { useWords } from "./words";

interface Props {
  plan: PlanDeliveryResponse;
  audience: string | undefined;
}

export function ActionPlan({ plan, audience }: Props) {
  const [t, f, words] = [useT(), useFormat(), useWords()];
  let left = plan.audience;
  const rules = plan.removed
    .filter(({ people }) => people > 0n)
    .map(({ outcome, reason, people, expr }) => {
      left -= people;
      const name = reason ? words.name("reason", reason) : words.name("outcome", outcome);
      return { name, removed: people, expr, left };
    });
  const rows = [
    { name: t("plan.audience"), removed: 0n, expr: audience, left: plan.audience },
    ...rules,
  ];
  return (
    <Stack gap="sm">
      <Group gap="0 12px" align="baseline" role="status">
        <Text fz={32} fw={600} lh="40px" data-testid="recipients">
          {f.number(plan.recipients)}
        </Text>
        <Text c="dimmed" flex={1}>
          {t("plan.recipients", { count: plan.recipients })}
        </Text>
        {plan.endsUnixUs !== undefined && plan.recipients > 0n && (
          <Text c="dimmed" title={f.zone}>
            {t("plan.ends", { time: `${f.time(plan.endsUnixUs)} ${zoneOffset(f.zone)}` })}
          </Text>
        )}
      </Group>
      <Section flush>
        <DataTable
          label={t("plan.rule")}
          rows={rows}
          rowKey={(_, index) => index}
          columns={[
            { key: "rule", header: t("plan.rule"), cell: ({ name }) => name },
            {
              key: "removed",
              header: t("plan.removed"),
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
              header: t("plan.left"),
              align: "right",
              cell: ({ name, removed, expr, left }) => (
                <PeopleCount
                  count={left}
                  people={removed || !expr ? undefined : { expr }}
                  title={name}
                />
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
      <CouponNeeds needs={plan.coupons} />
      {plan.cost !== undefined && (
        <Facts items={[{ label: t("plan.cost"), value: words.cost(plan.cost) }]} />
      )}
      <Problem text={plan.needsApproval && t("plan.needsApproval")} />
    </Stack>
  );
}
