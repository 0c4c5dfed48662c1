// The buttons on a person's page that export and erase the person.
import { Button } from "@mantine/core";
import { useState } from "react";
import { useSession } from "@/api/session";
import { EraseDialog } from "./EraseDialog";
import { ExportDialog } from "./PersonDialogs";
import { useT } from "./texts";

export default function PersonPrivacy({ oneid }: { oneid: bigint }) {
  const [t, { can }] = [useT(), useSession()];
  const [dialog, setDialog] = useState<"erase" | "export">();
  const close = () => setDialog(undefined);
  return (
    <>
      {can("reveal") && (
        <Button variant="default" onClick={() => setDialog("export")}>
          {t("export")}
        </Button>
      )}
      <Button variant="default" onClick={() => setDialog("erase")}>
        {t("erase.person")}
      </Button>
      {dialog === "erase" && <EraseDialog oneid={oneid} onClose={close} />}
      {dialog === "export" && <ExportDialog oneid={oneid} onClose={close} />}
    </>
  );
}
