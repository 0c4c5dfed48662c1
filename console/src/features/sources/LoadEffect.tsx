// The figures before and after a load, and the dates that it replaces.
import { Stack } from "@mantine/core";
import { useBusinessEvents } from "@/api/businessEvents";
import type { LoadFigure, RangeChange } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { money } from "../business-events/metrics";
import { useT } from "./texts";

const FIGURES = [
  "rows",
  "changed",
  "rejected",
  "people",
  "merges",
  "sales",
  "orders",
  "refusals",
] as const;

interface Props {
  of: { effect: LoadFigure[]; range?: RangeChange };
  /** Replaces the title. */
  title?: string;
  /** The file is not loaded yet. */
  isPlanned?: boolean;
  /** The figures are those of earlier settings. */
  isStale?: boolean;
}

export function LoadEffect({ of: { effect, range }, title, isPlanned, isStale }: Props) {
  const t = useT();
  const f = useFormat();
  const messageText = useMessageText();
  const events = useBusinessEvents().data?.events;
  if (effect.length === 0 && !range) return null;
  function labelOf({ name, event }: LoadFigure) {
    const known = FIGURES.find((one) => one === name);
    const named = events?.find((one) => one.name === event) ?? { name: event };
    return known ? t(`effect.${known}`, { event: f.name(named) }) : name;
  }
  const shown = (name: string, value?: string) =>
    name === "sales" ? money(f, value) : f.number(value);
  const columns: Column<LoadFigure>[] = [
    { key: "figure", header: t("effect.figure"), cell: labelOf },
    {
      key: "before",
      header: t("effect.before"),
      align: "right",
      width: "25%",
      cell: ({ name, before }) => shown(name, before),
    },
    {
      key: "after",
      header: t("effect.after"),
      align: "right",
      width: "25%",
      cell: ({ name, after, estimated }) => {
        const value = shown(name, after);
        return estimated && Number(after) ? t("effect.about", { value }) : value;
      },
    },
  ];
  const days = range?.ranges.flatMap(({ firstDay, lastDay }) => [firstDay, lastDay]).sort();
  const dates = range?.total
    ? t("effect.range", {
        first: days?.[0],
        last: days?.at(-1),
        total: f.number(range.total),
        deleted: f.number(range.deleted),
        added: f.number(range.added),
      })
    : undefined;
  const isChild = range?.parent && range.total && !range.held;
  const replaced = isChild ? messageText(range.message, range.detail) : days?.[0] && dates;
  const label = title ?? t(isPlanned ? "effect.planned" : "effect.done");
  return (
    <Stack aria-busy={isStale}>
      {range?.held && <Warnings of={{ warnings: [messageText(range.message, range.detail)] }} />}
      <Section title={label} description={replaced} flush>
        {effect.length > 0 && (
          <DataTable
            label={label}
            rows={effect}
            rowKey={({ name, event }) => `${name} ${event}`}
            columns={columns}
          />
        )}
      </Section>
    </Stack>
  );
}
