// The list of coupon pools, or the page of one.
import { Badge, Button, Group, Stack, TextInput } from "@mantine/core";
import { Plus, Ticket } from "lucide-react";
import { useState } from "react";
import { write } from "@/api";
import { type CouponPool, CouponService } from "@/api/gen/tagma/delivery/v1/coupon_service_pb";
import { useSession } from "@/api/session";
import { NotFound } from "@/app/Fallbacks";
import { go, Link, useParam } from "@/app/navigation";
import { paths } from "@/app/paths";
import { nameFrom } from "@/features/audience-builder/document";
import { ChannelTabs } from "@/features/channels/ChannelTabs";
import { useT as useChannelT } from "@/features/channels/texts";
import { POLL_MS } from "@/features/deliveries/queries";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { useCountColumns } from "./counts";
import { PoolPage } from "./PoolPage";
import { useCouponPools } from "./queries";
import { useT } from "./texts";

function CreateDialog({ onClose }: { onClose(): void }) {
  const [t, common] = [useT(), useCommon()];
  const [title, setTitle] = useState("");
  const [typed, setTyped] = useState<string>();
  const name = typed ?? nameFrom(title);
  async function submit() {
    const { pool } = await write(CouponService.method.createCouponPool, { name, title });
    go(paths.couponPool(pool?.name ?? name));
  }
  return (
    <ConfirmDialog
      opened
      title={t("new")}
      confirmLabel={common("create")}
      disabled={!name}
      onClose={onClose}
      onConfirm={submit}
    >
      <Stack>
        <TextInput
          data-autofocus
          label={common("name")}
          value={title}
          onChange={({ target }) => setTitle(target.value)}
        />
        <TextInput
          label={t("code")}
          description={t("code.note")}
          value={name}
          onChange={({ target }) => setTyped(target.value.trim())}
        />
      </Stack>
    </ConfirmDialog>
  );
}

function PoolTable({ pools }: { pools: CouponPool[] }) {
  const [t, common, f, { scope }] = [useT(), useCommon(), useFormat(), useSession()];
  const columns: Column<CouponPool>[] = [
    {
      key: "name",
      header: common("name"),
      cell: ({ name, title, counts }) => (
        <Group gap="xs" wrap="nowrap">
          <Link plain to={paths.couponPool(name)}>
            {inOneLanguage(title) || name}
          </Link>
          {!counts?.available && (
            <Badge color="yellow">{t(counts?.total ? "none" : "uploads.none")}</Badge>
          )}
        </Group>
      ),
    },
    ...useCountColumns(pools),
    { key: "created", header: t("created"), cell: (pool) => f.time(pool.createdUnixUs) },
  ];
  return (
    <DataTable
      label={t("title")}
      rows={pools}
      columns={columns}
      rowKey={({ name }) => name}
      onRowClick={({ name }) => go(paths.couponPool(name))}
      empty={
        <Empty
          icon={Ticket}
          title={t("empty")}
          description={t(scope ? "empty.scoped" : "empty.note")}
        />
      }
    />
  );
}

export default function Screen() {
  const [t, channelT, { scope }, name] = [useT(), useChannelT(), useSession(), useParam("name")];
  const query = useCouponPools(POLL_MS.idle);
  const [creating, setCreating] = useState(false);
  if (name !== undefined) {
    const pool = query.data?.pools.find((each) => each.name === name.toLowerCase());
    if (pool) return <PoolPage pool={pool} />;
    if (query.isSuccess && !query.isFetching) return <NotFound />;
    return (
      <Page title={name} parent={{ label: t("title"), to: paths.coupons() }} readPoint={false}>
        <Loaded query={query}>{() => null}</Loaded>
      </Page>
    );
  }
  const create = !scope && (
    <Button leftSection={<Plus size={16} />} onClick={() => setCreating(true)}>
      {t("new")}
    </Button>
  );
  return (
    <Page
      title={channelT("title")}
      readPoint={false}
      actions={create}
      tabs={<ChannelTabs value="coupons" />}
    >
      <Section flush>
        <Loaded query={query}>{({ pools }) => <PoolTable pools={pools} />}</Loaded>
      </Section>
      {creating && <CreateDialog onClose={() => setCreating(false)} />}
    </Page>
  );
}
