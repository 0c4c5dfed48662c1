// Opens the dialog of a consent column, for those who may decide about it.
import { Button } from "@mantine/core";
import { useState } from "react";
import { useSession } from "@/api/session";
import { BindDialog } from "./BindDialog";
import type { ColumnName } from "./columns";
import { useT } from "./texts";

export default function BindButton({
  table,
  column,
  state = "unbound",
}: ColumnName & { state?: string }) {
  const [t, { can }] = [useT(), useSession()];
  const [isOpen, setOpen] = useState(false);
  const isNew = state === "unbound";
  if (!can(isNew ? "define_tags" : "manage_policy")) return null;
  return (
    <>
      <Button variant="default" size="xs" ml="xs" onClick={() => setOpen(true)}>
        {t(isNew ? "setUp" : "change")}
      </Button>
      {isOpen && <BindDialog table={table} column={column} onClose={() => setOpen(false)} />}
    </>
  );
}
