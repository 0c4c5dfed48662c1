// Creates, edits or deletes a metric.
import { Button, NumberInput, Select, Stack, Text, Textarea } from "@mantine/core";
import { useState } from "react";
import { useRpc } from "@/api";
import { isBusinessEvent, isOrderAmount, useRowSources } from "@/api/businessEvents";
import { deleteDocument } from "@/api/documents";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { type Document, DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { RowsInput } from "@/features/campaign-editor/forms/RowsInput";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { PlanDialog } from "@/ui/PlanDialog";
import { SidePanel } from "@/ui/SidePanel";
import type { MetricKeys } from "./document";
import { useMetricOptions } from "./MetricPicker";
import { NameFields } from "./NameFields";
import { NUMBER, optionsOf } from "./SourceFields";
import { useT } from "./texts";

const METHODS = ["sum", "occurrences", "people", "distinct", "formula"] as const;
const FORMATS = ["auto", "number", "money", "percent"] as const;
const BUYERS = ["new", "returning"] as const;
type Method = (typeof METHODS)[number];

const methodOf = (keys: MetricKeys): Method =>
  (["sum", "distinct", "formula"] as const).find((key) => keys[key] !== undefined) ??
  keys.count ??
  "occurrences";

/** Starts the calculation afresh. The condition stays while the event does. */
function withMethod(keys: MetricKeys, method: Method, event: string | undefined): MetricKeys {
  const { of, where, buyers, count, at_least, sum, distinct, formula, ...rest } = keys;
  if (method === "formula") return { ...rest, formula: "" };
  const measure = method === "sum" || method === "distinct" ? { [method]: "" } : { count: method };
  return { ...rest, ...measure, of: event, buyers, where: event === of ? where : undefined };
}

interface FieldProps {
  keys: MetricKeys;
  events: Table[];
  onChange(keys: MetricKeys): void;
}

function Calculation({ keys, events, onChange }: FieldProps) {
  const t = useT();
  const f = useFormat();
  const metrics = useMetricOptions();
  const method = methodOf(keys);
  const set = (part: Partial<MetricKeys>) => onChange({ ...keys, ...part });
  if (method === "formula") {
    return (
      <>
        <Textarea
          label={t("formula")}
          description={t("metric.formula")}
          value={keys.formula}
          onChange={({ target }) => set({ formula: target.value })}
        />
        <Select
          aria-label={t("metric.insert")}
          placeholder={t("metric.insert")}
          data={metrics}
          value={null}
          onChange={(name) => name && set({ formula: `${keys.formula} ${name}`.trim() })}
        />
      </>
    );
  }
  const source = events.find(({ name }) => name === keys.of);
  const columns = source?.columns.filter(({ name }) => !isOrderAmount(source, name)) ?? [];
  return (
    <>
      <Select
        label={t("event")}
        data={optionsOf(f, events)}
        value={keys.of}
        onChange={(event) => event && onChange(withMethod(keys, method, event))}
      />
      {(method === "sum" || method === "distinct") && (
        <Select
          label={t("metric.column")}
          data={optionsOf(
            f,
            columns.filter(({ type }) => method === "distinct" || NUMBER.test(type)),
          )}
          value={keys[method] || null}
          onChange={(column) => column && set({ [method]: column })}
        />
      )}
      {method === "people" && (
        <NumberInput
          label={t("metric.atLeast")}
          min={1}
          allowDecimal={false}
          placeholder="1"
          value={keys.at_least ?? ""}
          onChange={(value) => set({ at_least: Number(value) || undefined })}
        />
      )}
      <RowsInput
        label={t("where")}
        anyRow={t("where.all")}
        value={{ table: keys.of ?? "", where: keys.where }}
        onChange={({ where }) => set({ where })}
      />
      <Select
        label={t("metric.buyers")}
        placeholder={t("buyers.all")}
        clearable
        clearButtonProps={{ "aria-label": t("buyers.all") }}
        data={BUYERS.map((value) => ({ value, label: t(`buyers.${value}`) }))}
        value={keys.buyers ?? null}
        onChange={(buyers) => set({ buyers: buyers ?? undefined })}
      />
    </>
  );
}

function Form({ saved, events, onClose }: { saved?: Document; events: Table[]; onClose(): void }) {
  const t = useT();
  const common = useCommon();
  const f = useFormat();
  const [revision] = useState(saved?.revision);
  const [keys, setKeys] = useState<MetricKeys>(
    saved ? JSON.parse(saved.json) : { metric: "", of: events[0]?.name, sum: "" },
  );
  const [dialog, setDialog] = useState<"plan" | "delete">();
  const { metric: name, display } = keys;
  const words = { name: f.name({ name, display }) };
  const footer =
    saved?.origin === "repository" ? (
      <Text c="dimmed">{t("repository")}</Text>
    ) : (
      <>
        {saved && (
          <Button variant="default" mr="auto" onClick={() => setDialog("delete")}>
            {common("delete")}
          </Button>
        )}
        <Button
          disabled={!name || !(keys.count || keys.sum || keys.distinct || keys.formula)}
          onClick={() => setDialog("plan")}
        >
          {t("save")}
        </Button>
      </>
    );
  return (
    <SidePanel
      opened
      title={t(saved ? "metric.edit" : "metric.new", words)}
      footer={footer}
      onClose={onClose}
    >
      <Stack gap="sm">
        <NameFields
          {...{ name, display }}
          isNew={!saved}
          onChange={(metric, titles) => setKeys({ ...keys, metric, display: titles })}
        />
        <Select
          label={t("metric.method")}
          data={METHODS.map((value) => ({ value, label: t(`method.${value}`) }))}
          value={methodOf(keys)}
          onChange={(method) =>
            method && setKeys(withMethod(keys, method, keys.of ?? events[0]?.name))
          }
        />
        <Calculation keys={keys} events={events} onChange={setKeys} />
        <Select<string>
          label={t("metric.format")}
          data={FORMATS.map((value) => ({ value, label: t(`format.${value}`) }))}
          value={keys.format ?? "auto"}
          onChange={(format) =>
            format && setKeys({ ...keys, format: format === "auto" ? undefined : format })
          }
        />
      </Stack>
      <PlanDialog
        request={
          dialog === "plan" ? { edits: [{ json: JSON.stringify(keys), revision }] } : undefined
        }
        title={t("save.title", words)}
        confirmLabel={common("save")}
        onClose={() => setDialog(undefined)}
        onApplied={onClose}
      />
      <ConfirmDialog
        danger
        opened={dialog === "delete"}
        title={t("delete.title", words)}
        confirmLabel={common("delete")}
        onConfirm={() => deleteDocument("metric", { name, revision }).then(onClose)}
        onClose={() => setDialog(undefined)}
      >
        {t("delete.note")}
      </ConfirmDialog>
    </SidePanel>
  );
}

/** An empty name creates a metric. */
export function MetricPanel({ name, onClose }: { name: string; onClose(): void }) {
  const sources = useRowSources();
  const query = useRpc(
    DocumentService.method.getDocuments,
    name ? { kind: "metric", names: [name] } : undefined,
  );
  const saved = query.data?.documents[0];
  if (!sources.data || (name && !saved))
    return <ErrorNotice error={query.error ?? sources.error} />;
  return (
    <Form saved={saved} events={sources.data.tables.filter(isBusinessEvent)} onClose={onClose} />
  );
}
