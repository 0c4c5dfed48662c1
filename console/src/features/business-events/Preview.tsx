// A definition with its figures: the sentence, the totals, and each status beside its rows.
import { Badge, Group, SegmentedControl, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import type {
  BusinessEventPreview,
  StatusTotal,
} from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { useTableName } from "@/features/sources/tableName";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Warnings } from "@/ui/Warnings";
import { Sentence } from "./Definition";
import { CLASSES, isSameStatus, type StatusChoice } from "./document";
import classes from "./Events.module.css";
import { money } from "./metrics";
import { useT } from "./texts";

interface Props {
  preview: BusinessEventPreview;
  /** Shown at once, while `preview` is being computed again. */
  choices?: readonly StatusChoice[];
  /** Absent: the statuses are read-only. */
  onChoose?(choice: StatusChoice): void;
}

export function Totals({ preview }: Props) {
  const t = useT();
  const f = useFormat();
  const isPurchase = preview.event?.kind === "purchase";
  const figures = [
    [t(isPurchase ? "total.orders" : "total.count"), f.number(preview.occurrences)],
    [t(isPurchase ? "total.buyers" : "total.people"), f.number(preview.people)],
  ];
  if (preview.amount)
    figures.push([t(isPurchase ? "total.sales" : "amount"), money(f, preview.amount)]);
  if (Number(preview.refunds)) figures.push([t("total.net"), money(f, preview.netAmount)]);
  return (
    <div className={classes.summary}>
      <Text size="xs" fw={600}>
        {t("totals")}
      </Text>
      <dl className={classes.totals}>
        {figures.map(([label, value]) => (
          <div key={label}>
            <dt>{label}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
    </div>
  );
}

function Statuses({ preview: { statuses }, choices = [], onChoose }: Props) {
  const t = useT();
  const f = useFormat();
  const tableName = useTableName();
  const label = ({ value }: StatusTotal) => value || t("status.empty");
  function classOf(row: StatusTotal) {
    const { statusClass } = choices.find((choice) => isSameStatus(choice, row)) ?? row;
    return CLASSES.find((each) => each === statusClass);
  }
  function control(row: StatusTotal) {
    const chosen = classOf(row);
    if (!onChoose)
      return (
        chosen && (
          <Badge color={chosen === "counted" ? "green" : "gray"}>{t(`class.${chosen}`)}</Badge>
        )
      );
    return (
      <SegmentedControl<StatusChoice["statusClass"] | "">
        size="xs"
        aria-label={label(row)}
        className={classes.classes}
        data-counted={chosen === "counted" || undefined}
        data={CLASSES.map((value) => ({ value, label: t(`class.${value}`) }))}
        value={chosen ?? ""}
        onChange={(statusClass) =>
          statusClass && onChoose({ source: row.source, value: row.value, statusClass })
        }
      />
    );
  }
  const columns: (Column<StatusTotal> | false)[] = [
    new Set(statuses.map(({ source }) => source)).size > 1 && {
      key: "source",
      header: t("source"),
      cell: ({ source }) => tableName(source),
    },
    {
      key: "status",
      header: t("status"),
      cell: (row) => (
        <Group gap="0 6px" miw="4em">
          {label(row)}
          {!classOf(row) && <Badge color="yellow">{t("class.unclassified")}</Badge>}
        </Group>
      ),
    },
    { key: "rows", header: t("rows"), align: "right", cell: ({ rows }) => f.number(rows) },
    statuses.some(({ amount }) => amount) && {
      key: "amount",
      header: t("amount"),
      align: "right",
      cell: ({ amount }) => money(f, amount),
    },
    { key: "class", header: t("status.class"), align: "right", cell: control },
  ];
  if (statuses.length === 0) return null;
  return (
    <div>
      <DataTable
        label={t("statuses")}
        rows={statuses}
        rowKey={({ source, value }) => JSON.stringify([source, value])}
        maxHeight={480}
        columns={columns.filter((column) => column !== false)}
      />
      <Text size="xs" c="dimmed" mt="xs">
        {t("statuses.help")}
      </Text>
    </div>
  );
}

export function Preview({ children, ...props }: Props & { children?: ReactNode }) {
  const { preview } = props;
  return (
    <div className={classes.columns}>
      <Stack gap="sm">
        {preview.event && (
          <Text>
            <Sentence of={preview.event} />
          </Text>
        )}
        <Totals preview={preview} />
        <Warnings of={preview} />
        {children}
      </Stack>
      <Statuses {...props} />
    </div>
  );
}
