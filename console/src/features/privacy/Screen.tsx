// The privacy page: erasures, refused purposes and retention.
import { Button } from "@mantine/core";
import { lazy, Suspense, useState } from "react";
import { useSession } from "@/api/session";
import { useFragment } from "@/app/navigation";
import { Loading } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import { DeletionRequests } from "./DeletionRequests";
import { EraseDialog } from "./EraseDialog";
import { Erasures } from "./Erasures";
import { ExportDialog, UnblockDialog } from "./PersonDialogs";
import { useT } from "./texts";

const PurposeSettings = lazy(() => import("@/features/purposes/PurposeSettings"));
const RetentionSettings = lazy(async () => ({
  default: (await import("@/features/max-age/RetentionSettings")).RetentionSettings,
}));

const TABS = ["erasures", "purposes", "retention"] as const;

export default function Screen() {
  const [t, { can }] = [useT(), useSession()];
  const [chosen, setTab] = useFragment("tab", "erasures");
  const offered = TABS.filter((known) => known !== "purposes" || can("count"));
  const tab = offered.find((known) => known === chosen) ?? "erasures";
  const [dialog, setDialog] = useState<"erase" | "export" | "unblock">();
  const close = () => setDialog(undefined);
  return (
    <Page
      title={t("title")}
      description={t("about")}
      actions={
        tab === "erasures" && (
          <>
            <Button variant="default" onClick={() => setDialog("unblock")}>
              {t("unblock")}
            </Button>
            {can("reveal") && (
              <Button variant="default" onClick={() => setDialog("export")}>
                {t("export")}
              </Button>
            )}
            <Button onClick={() => setDialog("erase")}>{t("erase")}</Button>
          </>
        )
      }
      tabs={
        <PageTabs
          value={tab}
          onChange={(next) => setTab(next, { push: true })}
          tabs={offered.map((value) => ({ value, label: t(`tab.${value}`) }))}
        />
      }
    >
      {tab === "erasures" && <DeletionRequests />}
      {tab === "erasures" && <Erasures />}
      <Suspense fallback={<Loading />}>
        {tab === "purposes" && <PurposeSettings />}
        {tab === "retention" && <RetentionSettings />}
      </Suspense>
      {dialog === "erase" && <EraseDialog onClose={close} />}
      {dialog === "export" && <ExportDialog onClose={close} />}
      {dialog === "unblock" && <UnblockDialog onClose={close} />}
    </Page>
  );
}
