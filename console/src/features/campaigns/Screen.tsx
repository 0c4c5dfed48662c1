// The list of campaigns, or the page of one.
import { Button, Group } from "@mantine/core";
import { Plus, Route } from "lucide-react";
import { useRpc } from "@/api";
import { type Campaign, CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { go, Link, useParam } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Simulated } from "@/features/deliveries/Badges";
import { Program } from "@/features/deliveries/Program";
import { POLL_MS } from "@/features/deliveries/queries";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { CampaignPage } from "./CampaignPage";
import type { CampaignSpec } from "./spec";
import { useT } from "./texts";
import { StartWords, StateBadge } from "./Words";

const specOf = ({ json }: Campaign): CampaignSpec => JSON.parse(json);

function CampaignList() {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const query = useRpc(
    CampaignService.method.listCampaigns,
    {},
    { staleTime: 0, refetchInterval: POLL_MS.idle },
  );
  const columns: Column<Campaign>[] = [
    {
      key: "name",
      header: common("name"),
      sortBy: ({ name, title }) => inOneLanguage(title) || name,
      cell: ({ name, title, simulated }) => (
        <Group gap="xs" wrap="nowrap">
          <Link plain to={paths.campaign(name)}>
            {inOneLanguage(title) || name}
          </Link>
          <Simulated if={simulated} />
        </Group>
      ),
    },
    {
      key: "state",
      header: t("state"),
      sortBy: ({ state }) => state,
      cell: (row) => <StateBadge campaign={row} />,
    },
    { key: "start", header: t("start"), cell: (row) => <StartWords start={specOf(row).start} /> },
    {
      key: "steps",
      header: t("steps"),
      align: "right",
      cell: (row) => f.number(specOf(row).steps.length),
    },
    ...(["entered", "active"] as const).map(
      (key): Column<Campaign> => ({
        key,
        header: t(key),
        align: "right",
        sortBy: (row) => row[key],
        cell: (row) => f.number(row.state === "draft" ? undefined : row[key]),
      }),
    ),
    {
      key: "started",
      header: t("started"),
      sortBy: (row) => row.startedUnixUs,
      cell: (row) => f.time(row.startedUnixUs),
    },
  ];
  return (
    <Page
      title={t("title")}
      readPoint={false}
      actions={
        <Button component={Link} to={paths.campaignEditor()} leftSection={<Plus size={16} />}>
          {t("new")}
        </Button>
      }
    >
      <Section flush>
        <Loaded query={query}>
          {({ campaigns }) => (
            <DataTable
              label={t("title")}
              rows={campaigns}
              columns={columns}
              rowKey={({ name }) => name}
              onRowClick={({ name }) => go(paths.campaign(name))}
              empty={<Empty icon={Route} title={t("empty")} description={t("empty.note")} />}
            />
          )}
        </Loaded>
      </Section>
      <Program />
    </Page>
  );
}

export default function Screen() {
  const name = useParam("name");
  return name === undefined ? <CampaignList /> : <CampaignPage name={name} />;
}
