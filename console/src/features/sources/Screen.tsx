// Sources: tables, loads, streams, rejected rows and quarantine, and the pages that they open.
import { Button } from "@mantine/core";
import { Upload } from "lucide-react";
import { type Permission, useSession } from "@/api/session";
import { go, Link, useFragmentValue } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import { ConnectorsTab } from "../connectors/ConnectorsTab";
import { Trash } from "../max-age/Trash";
import { LoadsTab } from "./LoadsTab";
import { QuarantineTab } from "./QuarantineTab";
import { RejectedTab } from "./RejectedTab";
import { SharedTab } from "./SharedTab";
import { StreamsTab } from "./StreamsTab";
import { TablePage } from "./TablePage";
import { TablesTab } from "./TablesTab";
import { useT } from "./texts";
import { UploadPage } from "./UploadPage";

const TABS = [
  { value: "tables", Tab: TablesTab, needs: [] },
  { value: "connectors", Tab: ConnectorsTab, needs: ["load"] },
  { value: "loads", Tab: LoadsTab, needs: ["load"] },
  { value: "streams", Tab: StreamsTab, needs: ["load"] },
  { value: "rejected", Tab: RejectedTab, needs: ["load", "reveal"] },
  { value: "shared", Tab: SharedTab, needs: ["edit_identity"] },
  { value: "quarantine", Tab: QuarantineTab, needs: ["edit_identity"] },
] as const;

export default function Screen() {
  const [t, { can }] = [useT(), useSession()];
  const [table, upload, tab] = [
    useFragmentValue("table"),
    useFragmentValue("upload"),
    useFragmentValue("tab"),
  ];
  if (upload && can("upload")) return <UploadPage />;
  if (table) return <TablePage name={table} />;
  const allowed = TABS.filter(({ needs }) => needs.every((one: Permission) => can(one)));
  const { value, Tab } = allowed.find(({ value }) => value === tab) ?? TABS[0];
  return (
    <Page
      title={t("title")}
      actions={
        can("upload") && (
          <Button component={Link} to={paths.upload()} leftSection={<Upload size={16} />}>
            {t("upload")}
          </Button>
        )
      }
      tabs={
        <PageTabs
          value={value}
          onChange={(tab) => go(withFragment(paths.sources(), { tab }), { replace: true })}
          tabs={allowed.map(({ value }) => ({ value, label: t(`tab.${value}`) }))}
        />
      }
    >
      <Tab />
      {value === "tables" && <Trash onlyTables />}
    </Page>
  );
}
