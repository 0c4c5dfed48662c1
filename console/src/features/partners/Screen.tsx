// The list of partner audiences, and the page of one.
import { Anchor, Button } from "@mantine/core";
import { Handshake } from "lucide-react";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { type Partner, PartnerService } from "@/api/gen/tagma/insight/v1/partner_service_pb";
import { useSession } from "@/api/session";
import { go, Link, useFragment, useParam } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import { Section } from "@/ui/Section";
import { Lookalike } from "../lookalike/Lookalike";
import { Analysis } from "./Analysis";
import { ImportDialog } from "./ImportDialog";
import { useT } from "./texts";

const TABS = ["profile", "lookalike"] as const;

export default function Screen() {
  const name = useParam("name");
  return name ? <PartnerPage name={name} /> : <PartnerList />;
}

function PartnerList() {
  const [t, common, f, { can }] = [useT(), useCommon(), useFormat(), useSession()];
  const query = useRpc(PartnerService.method.listPartners, {});
  const [importing, setImporting] = useState(false);
  return (
    <Page
      title={t("title")}
      description={t("about")}
      actions={
        can("define_segments") && <Button onClick={() => setImporting(true)}>{t("import")}</Button>
      }
    >
      <Section flush>
        <Loaded query={query}>
          {({ partners }) => (
            <DataTable<Partner>
              label={t("title")}
              rows={partners}
              rowKey={({ name }) => name}
              empty={<Empty icon={Handshake} title={t("empty")} description={t("empty.hint")} />}
              columns={[
                {
                  key: "name",
                  header: common("name"),
                  cell: ({ name }) => (
                    <Anchor component={Link} to={paths.partner(name)}>
                      {name}
                    </Anchor>
                  ),
                },
                { key: "type", header: t("identifier"), cell: (row) => row.identifierType },
                {
                  key: "hashes",
                  header: t("hashes"),
                  align: "right",
                  cell: (row) => f.number(row.hashes),
                },
                {
                  key: "matched",
                  header: t("matched"),
                  align: "right",
                  cell: (row) => f.number(row.matched),
                },
                { key: "time", header: t("imported"), cell: (row) => f.time(row.importedUnixUs) },
              ]}
            />
          )}
        </Loaded>
      </Section>
      {importing && <ImportDialog onClose={() => setImporting(false)} />}
    </Page>
  );
}

function PartnerPage({ name }: { name: string }) {
  const [t, common, { can }] = [useT(), useCommon(), useSession()];
  const [asked, setTab] = useFragment("tab", "profile");
  const tab = TABS.find((each) => each === asked) ?? "profile";
  const [deleting, setDeleting] = useState(false);
  async function remove() {
    await write(PartnerService.method.deletePartner, { name });
    go(paths.partners(), { replace: true });
  }
  return (
    <Page
      title={name}
      parent={{ label: t("title"), to: paths.partners() }}
      actions={
        can("define_segments") && (
          <Button variant="default" onClick={() => setDeleting(true)}>
            {common("delete")}
          </Button>
        )
      }
      tabs={
        <PageTabs
          value={tab}
          onChange={(next) => setTab(next, { push: true })}
          tabs={TABS.map((value) => ({ value, label: t(`tab.${value}`) }))}
        />
      }
    >
      {tab === "profile" ? <Analysis name={name} /> : <Lookalike partner={name} />}
      <ConfirmDialog
        danger
        opened={deleting}
        onClose={() => setDeleting(false)}
        title={t("delete", { name })}
        confirmLabel={common("delete")}
        onConfirm={remove}
      >
        {t("delete.hint")}
      </ConfirmDialog>
    </Page>
  );
}
