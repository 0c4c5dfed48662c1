// The result of an import: the concepts to confirm, the next step, and what each source changed.
import { Stack } from "@mantine/core";
import { useState } from "react";
import { usePurchase } from "@/api/businessEvents";
import type { ProposeImportResponse } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Section } from "@/ui/Section";
import { CLASSES } from "../../business-events/document";
import classes from "../../business-events/Events.module.css";
import { Proposal } from "../../business-events/Proposal";
import { ConsentNotice } from "../../consent-columns/ConsentNotice";
import { LoadEffect } from "../LoadEffect";
import { NextSteps } from "../NextSteps";
import { RejectedLink } from "../RejectedLink";
import { TagsFailure } from "../TagsFailure";
import { useT } from "../texts";
import type { Imported } from "./run";

/** A confirmed purchase keeps its decisions, and only gains new tables. */
function proposalHints(model: ProposeImportResponse, isConfirmed: boolean) {
  const isOpen = (name: string | undefined) =>
    !isConfirmed || model.tables.some(({ target }) => target?.create && target.table === name);
  const answers = Object.entries(model.purchaseAnswers);
  return {
    tables: model.purchaseTables.filter(isOpen),
    conceptTables: model.conceptTables,
    answers: Object.fromEntries(answers.filter(([key]) => isOpen(key.split(".")[0]))),
    statuses: model.purchaseStatuses.flatMap(({ source, value, statusClass: given }) => {
      const statusClass = CLASSES.find((one) => one === given);
      return statusClass && isOpen(source) ? [{ source, value, statusClass }] : [];
    }),
  };
}

function Changes({ imported }: { imported: Imported[] }) {
  const t = useT();
  const f = useFormat();
  const figure = ({ effect }: Imported, name: string) => effect.find((one) => one.name === name);
  function rejected(one: Imported) {
    const count = BigInt(figure(one, "rejected")?.after ?? 0);
    return one.load ? <RejectedLink count={count} of={{ load: one.load }} /> : f.number(count);
  }
  function rowsAfter(one: Imported) {
    const changed = figure(one, "changed");
    if (changed) return t("import.changed", { rows: f.number(changed.after) });
    return f.number(figure(one, "rows")?.after);
  }
  const columns: Column<Imported>[] = [
    { key: "source", header: t("import.source"), cell: ({ source }) => source },
    { key: "table", header: t("table"), cell: ({ table }) => table },
    {
      key: "before",
      header: t("import.rowsBefore"),
      align: "right",
      cell: (one) => f.number(figure(one, "rows")?.before),
    },
    {
      key: "after",
      header: t("import.rowsAfter"),
      align: "right",
      cell: rowsAfter,
    },
    { key: "rejected", header: t("effect.rejected"), align: "right", cell: rejected },
  ];
  const count = imported.flatMap(({ tags = [] }) => tags).length;
  return (
    <>
      <Section
        flush
        title={<span role="status">{t("import.done")}</span>}
        actions={count > 0 && <Link to={paths.tags()}>{t("tags.created", { count })}</Link>}
      >
        <DataTable
          label={t("effect.done")}
          rows={imported}
          rowKey={(_, index) => index}
          columns={columns}
        />
      </Section>
      <details className={classes.more}>
        <summary>{t("import.details")}</summary>
        <Stack>
          {imported.map((one) => {
            const title = `${one.source} → ${one.table}`;
            return <LoadEffect key={title} of={one} title={title} />;
          })}
        </Stack>
      </details>
    </>
  );
}

interface Props {
  model: ProposeImportResponse;
  imported: Imported[];
}

export function ImportResult({ model, imported }: Props) {
  const { can } = useSession();
  const { purchase } = usePurchase();
  const [hints, setHints] = useState(() => proposalHints(model, Boolean(purchase?.confirmed)));
  const table = hints.tables[0] ?? hints.conceptTables[0];
  const role = hints.tables.length > 0 ? "orders" : "concepts";
  const onReject = () => setHints({ ...hints, tables: [] });
  return (
    <>
      {imported.map((one) => (
        <TagsFailure key={`${one.source} ${one.table}`} of={one} />
      ))}
      {table && can("define") && (
        <Proposal key={role} loaded={{ table, role, onReject }} hints={hints} />
      )}
      <ConsentNotice />
      {table && <NextSteps table={table} />}
      <Changes imported={imported} />
    </>
  );
}
