// The list of deliveries, or the page of one.
import { Button, Group } from "@mantine/core";
import { Plus, Send } from "lucide-react";
import { useRpc } from "@/api";
import { type Delivery, DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { go, Link, useParam } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { Simulated, StatusBadge } from "./Badges";
import { DeliveryPage } from "./DeliveryPage";
import { LedgerCount, OutcomeBar } from "./Outcomes";
import { POLL_MS, useChannels, useDeliveryTitle } from "./queries";
import { isActive, peopleOf, peopleWith } from "./status";
import { useT } from "./texts";

const SHOWN = 500;

function useColumns(): Column<Delivery>[] {
  const [t, common, f, channels] = [useT(), useCommon(), useFormat(), useChannels().data?.channels];
  const titleOf = useDeliveryTitle();
  const counts = (key: "people" | "sent" | "failed", ...names: string[]): Column<Delivery> => ({
    key,
    header: t(`column.${key}`),
    align: "right",
    cell: (row) =>
      row.sync ? (
        f.number(key === "people" ? row.sync.members : undefined)
      ) : (
        <LedgerCount
          count={key === "people" ? row.audience : peopleWith(row.outcomes, ...names)}
          expr={peopleOf(row.outcomes, ...names)}
          title={`${titleOf(row)} · ${t(`column.${key}`)}`}
        />
      ),
  });
  return [
    {
      key: "title",
      header: common("name"),
      cell: (row) => (
        <Group gap="xs" wrap="nowrap">
          <Link plain to={paths.delivery(row.id)}>
            {titleOf(row)}
          </Link>
          <Simulated if={row.simulated} />
        </Group>
      ),
    },
    {
      key: "channel",
      header: t("channel"),
      cell: ({ channel }) =>
        inOneLanguage(channels?.find(({ name }) => name === channel)?.title) || channel,
    },
    { key: "state", header: t("column.state"), cell: (row) => <StatusBadge delivery={row} /> },
    {
      key: "outcomes",
      header: t("outcomes"),
      width: 160,
      cell: ({ outcomes, sync }) => !sync && <OutcomeBar outcomes={outcomes} />,
    },
    counts("people"),
    counts("sent", "accepted", "delivered"),
    counts("failed", "failed"),
    { key: "author", header: t("author"), cell: ({ author }) => author || "—" },
    {
      key: "created",
      header: t("created"),
      sortBy: (row) => row.createdUnixUs,
      cell: (row) => f.time(row.createdUnixUs),
    },
  ];
}

function DeliveryList() {
  const [t, columns] = [useT(), useColumns()];
  const unconnected = useChannels().data?.channels.length === 0;
  const query = useRpc(
    DeliveryService.method.listDeliveries,
    { limit: SHOWN },
    {
      staleTime: 0,
      refetchInterval: ({ state }) =>
        POLL_MS[state.data?.deliveries.some(isActive) ? "active" : "idle"],
    },
  );
  const empty = (
    <Empty
      icon={Send}
      title={t("empty")}
      description={t(unconnected ? "empty.noChannel" : "empty.note")}
      action={
        <Button
          variant="default"
          component={Link}
          to={unconnected ? paths.channels() : paths.audiences()}
        >
          {t(unconnected ? "empty.connect" : "empty.choose")}
        </Button>
      }
    />
  );
  return (
    <Page
      title={t("title")}
      readPoint={false}
      actions={
        <Button component={Link} to={paths.deliver()} leftSection={<Plus size={16} />}>
          {t("new")}
        </Button>
      }
    >
      <Loaded query={query}>
        {({ deliveries }) => (
          <Section
            flush
            description={t("newest", { count: SHOWN })}
            title={deliveries.length === SHOWN && t("title")}
          >
            <DataTable
              label={t("title")}
              rows={deliveries}
              columns={columns}
              rowKey={({ id }) => id}
              onRowClick={({ id }) => go(paths.delivery(id))}
              empty={empty}
            />
          </Section>
        )}
      </Loaded>
    </Page>
  );
}

export default function Screen() {
  const id = useParam("id");
  return id === undefined ? <DeliveryList /> : <DeliveryPage id={id} />;
}
