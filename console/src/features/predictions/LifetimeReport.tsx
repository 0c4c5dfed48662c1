// What a `lifetime_value` model learned about the customers, and its parameters.
import { Stack, Text } from "@mantine/core";
import type { LifetimeReport as Report } from "@/api/gen/tagma/tag/v1/model_service_pb";
import { useFormat } from "@/i18n/format";
import { Facts } from "@/ui/Facts";
import { Figures } from "./Figures";
import { PURCHASE_MODELS } from "./keys";
import { useT } from "./texts";

const listed = (parameters: Record<string, number>) =>
  Object.entries(parameters)
    .map(([name, value]) => `${name} = ${Number(value.toPrecision(4))}`)
    .join(" · ");

export function LifetimeReport({ report }: { report: Report }) {
  const [t, f, { r, alphaDays, a, b, spend }] = [useT(), useFormat(), report];
  const model = PURCHASE_MODELS.find((each) => each === report.model);
  return (
    <Stack>
      <Text>
        {t(report.sampled < report.customers ? "lifetime.sampled" : "lifetime.fitted", {
          customers: f.number(report.customers),
          sampled: f.number(report.sampled),
          share: f.share(report.repeatBuyers, report.sampled),
        })}
      </Text>
      <Figures
        items={[
          {
            label: t("lifetime.gap"),
            value: t("days", { count: Math.max(1, Math.round(alphaDays / r)) }),
            note: t("lifetime.gap.about"),
          },
          {
            label: t("lifetime.dropout"),
            value: f.percent(a / (a + b)),
            note: t("lifetime.dropout.about"),
          },
          spend && {
            label: t("lifetime.value"),
            value: f.number(spend.populationMean),
            note: t("lifetime.value.about"),
          },
        ]}
      />
      <Facts
        items={[
          { label: model ? t(model) : report.model, value: listed({ r, α: alphaDays, a, b }) },
          spend && {
            label: t("lifetime.gamma"),
            value: listed({ p: spend.p, q: spend.q, γ: spend.gamma }),
          },
        ]}
      />
      <Text size="xs" c="dimmed">
        {t("lifetime.method")}
      </Text>
    </Stack>
  );
}
