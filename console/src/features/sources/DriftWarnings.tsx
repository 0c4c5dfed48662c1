// How a load differs from the one before it.

import { Badge } from "@mantine/core";
import type { Drift, LoadQuality } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import { useMessageText } from "@/i18n/errors";
import { Warnings } from "@/ui/Warnings";
import { type T, useT } from "./texts";

const MEASURES = ["rows", "rejected", "nulls", "distinct", "range", "coverage"] as const;

function driftText(t: T, shown: ReturnType<typeof useMessageText>, drift: Drift): string {
  const { rule, subject: name, message } = drift;
  if (rule === "appeared" || rule === "vanished") return t(`drift.${rule}`, { name });
  const measure = MEASURES.find((known) => known === rule);
  if (!measure) return message;
  const what = t(`drift.${measure}`, { name });
  return t("drift.change", {
    what,
    before: shown(drift.before, drift.beforeDetail),
    now: shown(drift.now, drift.nowDetail),
  });
}

export function DriftWarnings({ of }: { of: LoadQuality | undefined }) {
  const [t, messageText] = [useT(), useMessageText()];
  if (!of?.drift.length) return null;
  const lines = of.drift.map((drift) => driftText(t, messageText, drift));
  const rows = of.drift.find(({ rule }) => rule === "rows");
  if (rows && Number(rows.now) < Number(rows.before)) lines.push(t("drift.fewer"));
  return <Warnings of={{ warnings: [t("drift.title", { file: of.previousFile }), ...lines] }} />;
}

export function DriftBadge({ of }: { of: LoadQuality | undefined }) {
  const t = useT();
  if (!of) return "—";
  const count = of.drift.length;
  return (
    <Badge color={count ? "yellow" : "green"}>
      {count ? t("quality.drift", { count }) : t("quality.stable")}
    </Badge>
  );
}
