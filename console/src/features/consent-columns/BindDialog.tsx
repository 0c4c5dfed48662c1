// Decides whether a column is enforced as marketing consent, and what its values mean.
import { Checkbox, Select, Stack, TextInput } from "@mantine/core";
import { useState } from "react";
import { useWrite } from "@/api";
import {
  type ConsentColumn,
  DeliveryPolicyService,
} from "@/api/gen/tagma/delivery/v1/delivery_policy_service_pb";
import { useSession } from "@/api/session";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Loaded } from "@/ui/Loaded";
import {
  type ColumnName,
  MEDIA,
  mediumKey,
  STATES,
  useColumnTitle,
  useConsentColumns,
} from "./columns";
import { useT } from "./texts";

function Meaning({
  value,
  set,
}: {
  value: ConsentColumn;
  set(part: Partial<ConsentColumn>): void;
}) {
  const [t, f] = [useT(), useFormat()];
  const rows = new Map(value.values.map((one) => [one.value, one.rows]));
  const choices = [...new Set([...rows.keys(), ...value.agrees])].filter(Boolean);
  return (
    <>
      <Checkbox.Group
        label={t("agrees")}
        description={t("agrees.note")}
        value={value.agrees}
        onChange={(agrees) => set({ agrees })}
      >
        <Stack gap="xs" mt="xs">
          {choices.map((one) => (
            <Checkbox
              key={one}
              value={one}
              label={t("value", { value: one, rows: f.number(rows.get(one) ?? 0n) })}
            />
          ))}
        </Stack>
      </Checkbox.Group>
      <Checkbox
        label={t("blank")}
        description={t("blank.note")}
        checked={value.blankAgrees}
        onChange={({ target }) => set({ blankAgrees: target.checked })}
      />
      <Select
        label={t("medium")}
        data={MEDIA.map((one) => ({ value: one, label: t(mediumKey(one)) }))}
        value={value.medium}
        onChange={(medium) => medium && set({ medium })}
      />
      <TextInput
        label={t("topic")}
        description={t("topic.note")}
        value={value.topic}
        onChange={({ target }) => set({ topic: target.value })}
      />
      <Checkbox
        label={t("latest")}
        description={t("latest.note")}
        checked={value.latestRow}
        onChange={({ target }) => set({ latestRow: target.checked })}
      />
    </>
  );
}

export function BindDialog({ table, column, onClose }: ColumnName & { onClose(): void }) {
  const [t, title, { can }] = [useT(), useColumnTitle(), useSession()];
  const query = useConsentColumns({ table, column });
  const save = useWrite(DeliveryPolicyService.method.setConsentColumn);
  const [edits, setEdits] = useState<Partial<ConsentColumn>>({ state: "bound" });
  const set = (part: Partial<ConsentColumn>) => setEdits({ ...edits, ...part });
  const stored = query.data?.columns.find((one) => one.column === column);
  const value = stored && { ...stored, ...edits };
  const binds = edits.state === "bound";
  // The binding of a deleted column can still be removed.
  const decision = binds ? value : { table, column, state: edits.state };
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title={title({ table, column })}
      confirmLabel={binds ? t("enforce") : undefined}
      disabled={binds && !value?.agrees.length && !value?.blankAgrees}
      onConfirm={() => save.mutateAsync({ column: decision })}
    >
      <Stack>
        {can("manage_policy") && (
          <Select
            label={t("state")}
            data={STATES.map((one) => ({ value: one, label: t(`state.${one}`) }))}
            value={edits.state}
            onChange={(state) => state && set({ state })}
          />
        )}
        {binds && (
          <Loaded query={query}>{() => value && <Meaning value={value} set={set} />}</Loaded>
        )}
      </Stack>
    </ConfirmDialog>
  );
}
