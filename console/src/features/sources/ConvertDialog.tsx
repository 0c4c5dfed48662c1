// Changes what one row of a table is, after showing how many rows count afterwards.
import { Checkbox, Select, Skeleton, Stack, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { call, write } from "@/api";
import { useTags } from "@/api/catalog";
import { CatalogService, type Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notify } from "@/ui/notify";
import { Warnings } from "@/ui/Warnings";
import { Dependents, useLineage } from "./Dependents";
import { isDate } from "./defaults";
import { KeyField, RowKindField } from "./RowFields";
import { type Conversion, converted, dependents, tableEdit } from "./tableDocument";
import { useT } from "./texts";

const current = ({ kind, key, keyScope }: Table): Conversion => ({
  perCustomer: kind === "attributes",
  key,
  keyPerCustomer: kind === "keyed" && keyScope !== "table",
});

function useConversion(table: Table, conversion: Conversion) {
  const [lineage, tags] = [useLineage(), useTags()];
  // Only a table with one row per customer has a value to copy.
  const copies = (tags.data?.tags ?? [])
    .filter(({ source }) => !conversion.perCustomer && source.startsWith(`${table.name}.`))
    .map(({ name }) => ({ kind: "tag", name }));
  const lost = dependents(lineage.data?.documents ?? [], copies);
  const deleteTags = lost.tags.map(({ name }) => name);
  const effect = (one: Conversion) => JSON.stringify(converted({}, one));
  const isChanged = effect(conversion) !== effect(current(table));
  const request = async () => ({
    ...(await tableEdit(table.name, (old) => converted(old, conversion))),
    deleteTags,
  });
  const plan = useQuery({
    queryKey: ["table conversion", table.name, conversion, deleteTags],
    queryFn: async () => await call(CatalogService.method.plan, await request()),
    enabled: isChanged && Boolean(lineage.data && tags.data) && lost.others.length === 0,
    gcTime: 0,
  });
  return { lost, plan, request, error: lineage.error ?? tags.error ?? plan.error };
}

interface Props {
  table: Table;
  /** The key to propose. */
  proposedKey?: string[];
  onClose(): void;
}

export function ConvertDialog({ table, proposedKey = table.key, onClose }: Props) {
  const [t, f] = [useT(), useFormat()];
  const [conversion, setConversion] = useState({ ...current(table), key: proposedKey });
  const set = (changes: Partial<Conversion>) => setConversion({ ...conversion, ...changes });
  const { lost, plan, request, error } = useConversion(table, conversion);
  const options = (columns: Table["columns"]) =>
    columns.map((column) => ({ value: column.name, label: f.name(column) }));
  const dates = table.time ? [] : table.columns.filter(isDate);
  async function convert() {
    await write(CatalogService.method.apply, await request());
    notify(t("convert.done", { table: f.name(table) }));
  }
  return (
    <ConfirmDialog
      opened
      danger={lost.tags.length > 0}
      title={t("convert.title", { table: f.name(table) })}
      confirmLabel={t("convert.confirm")}
      disabled={!plan.isSuccess}
      onConfirm={convert}
      onClose={onClose}
    >
      <Stack gap="sm">
        <RowKindField
          kinds={["attributes", "events"]}
          value={conversion.perCustomer ? "attributes" : "events"}
          onChange={(kind) => set({ perCustomer: kind === "attributes" })}
        />
        {!conversion.perCustomer && (
          <>
            <KeyField
              columns={options(table.columns.filter(({ type }) => type !== "float"))}
              value={conversion.key}
              onChange={(key) => set({ key })}
            />
            {conversion.key.length > 0 && (
              <Checkbox
                label={t("convert.perCustomer")}
                checked={conversion.keyPerCustomer}
                onChange={({ target }) => set({ keyPerCustomer: target.checked })}
              />
            )}
            {dates.length > 0 && (
              <Select
                label={t("map.time")}
                description={t("convert.time")}
                placeholder={t("key.placeholder")}
                data={options(dates)}
                value={conversion.time ?? null}
                onChange={(time) => set({ time: time ?? undefined })}
              />
            )}
          </>
        )}
        <Dependents {...lost} />
        <ErrorNotice error={error} />
        {plan.isFetching ? (
          <Skeleton height={38} role="status" aria-busy aria-label={t("convert.counting")} />
        ) : (
          <Warnings of={plan.data} />
        )}
        <Text size="xs" c="dimmed">
          {t("convert.help")}
        </Text>
      </Stack>
    </ConfirmDialog>
  );
}
