// Sets the maximum age of a table's rows, after showing what it deletes and which tags it affects.
import { Skeleton, Stack } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { call, write } from "@/api";
import { CatalogService, type Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { tableEdit } from "@/features/sources/tableDocument";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notify } from "@/ui/notify";
import { Warnings } from "@/ui/Warnings";
import { DaysInput } from "./DaysInput";
import { useT } from "./texts";

const TYPING_PAUSE_MS = 400;

export function MaxAgeDialog({ table, onClose }: { table: Table; onClose(): void }) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const [age, setAge] = useState(table.maxAge);
  const [planned] = useDebouncedValue(age, TYPING_PAUSE_MS);
  const request = () => tableEdit(table.name, (old) => ({ ...old, max_age: planned || undefined }));
  const plan = useQuery({
    queryKey: ["table max age", table.name, planned],
    queryFn: async () => await call(CatalogService.method.plan, await request()),
    enabled: planned !== table.maxAge,
    gcTime: 0,
  });
  const deletes = plan.data?.warningDetails.some(({ id }) => /^max_age_(deletes|by)_/.test(id));
  const time = table.columns.find(({ name }) => name === table.time);
  async function save() {
    await write(CatalogService.method.apply, await request());
    notify(t("saved"));
  }
  return (
    <ConfirmDialog
      opened
      danger={deletes}
      title={t("table.title", { table: f.name(table) })}
      confirmLabel={deletes ? t("table.delete") : common("save")}
      disabled={!plan.isSuccess || planned !== age}
      onConfirm={save}
      onClose={onClose}
    >
      <Stack gap="sm">
        <DaysInput
          label={t("maxAge")}
          description={time ? t("table.byTime", { column: f.name(time) }) : t("table.byArrival")}
          value={age}
          onChange={setAge}
        />
        <ErrorNotice error={plan.error} />
        {plan.isFetching ? (
          <Skeleton height={38} role="status" aria-busy aria-label={t("table.counting")} />
        ) : (
          <Warnings of={plan.data} />
        )}
      </Stack>
    </ConfirmDialog>
  );
}
