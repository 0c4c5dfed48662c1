// Says what the undo of a load removes, and undoes it.
import { refresh } from "@/api";
import type { Load } from "@/api/gen/tagma/ingest/v1/ingest_service_pb";
import { useT as useRecordT } from "@/features/consent-record/texts";
import { undoLoad } from "@/features/sources/removal";
import { useTableName } from "@/features/sources/tableName";
import { useT } from "@/features/sources/texts";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { notify, notifyWarning } from "@/ui/notify";

/** The dialog is open while it has a load. */
export function UndoLoadDialog({ load, onClose }: { load: Load | undefined; onClose(): void }) {
  const t = useT();
  const recordT = useRecordT();
  const f = useFormat();
  const tableName = useTableName();
  async function undo() {
    if (!load) return;
    const { settledLogIndex, peopleGone, peopleParted, refusalsKept } = await undoLoad(
      load.producer,
    );
    refresh(settledLogIndex);
    notify(t("undo.done", { gone: f.number(peopleGone), split: f.number(peopleParted) }));
    if (refusalsKept > 0n) notifyWarning(recordT("kept", { count: refusalsKept }));
  }
  return (
    <ConfirmDialog
      opened={Boolean(load)}
      onClose={onClose}
      title={t("undo.title")}
      confirmLabel={t("undo.confirm")}
      danger
      onConfirm={undo}
    >
      {load &&
        t("undo.help", {
          file: load.file,
          table: tableName(load.table),
          rows: f.number(load.rows),
        })}
    </ConfirmDialog>
  );
}
