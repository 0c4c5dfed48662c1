// One coupon pool: its counts, its uploads, and who has which code.
import { Alert, Button, Code, Group, Stack, TextInput } from "@mantine/core";
import { Plus } from "lucide-react";
import { useState } from "react";
import { write } from "@/api";
import {
  type CouponPool,
  CouponService,
  type CouponUpload,
} from "@/api/gen/tagma/delivery/v1/coupon_service_pb";
import { useSession } from "@/api/session";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Facts } from "@/ui/Facts";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { AddDialog } from "./AddDialog";
import { useCountColumns } from "./counts";
import { Holders } from "./Holders";
import { useT } from "./texts";
import { ValueDialog } from "./ValueDialog";

interface ExpiryProps {
  pool: string;
  upload: CouponUpload;
  onClose(): void;
}

function ExpiryDialog({ pool, upload: { number, expires: stored }, onClose }: ExpiryProps) {
  const [t, common] = [useT(), useCommon()];
  const [expires, setExpires] = useState(stored);
  return (
    <ConfirmDialog
      opened
      title={t("lastDay.changeOf", { number })}
      confirmLabel={common("save")}
      onClose={onClose}
      onConfirm={() =>
        write(CouponService.method.setCouponExpiry, { pool, upload: number, expires })
      }
    >
      <TextInput
        type="date"
        label={t("lastDay")}
        description={t("lastDay.past")}
        value={expires}
        onChange={({ target }) => setExpires(target.value)}
      />
    </ConfirmDialog>
  );
}

function Uploads({ pool }: { pool: CouponPool }) {
  const [t, f, { scope }, counts] = [useT(), useFormat(), useSession(), useCountColumns([pool])];
  const [edited, setEdited] = useState<CouponUpload>();
  const columns: Column<CouponUpload>[] = [
    { key: "number", header: t("upload"), cell: ({ number }) => number },
    { key: "added", header: t("added"), cell: (row) => f.time(row.addedUnixUs) },
    {
      key: "expires",
      header: t("lastDay"),
      cell: (upload) => (
        <Group gap="xs" wrap="nowrap">
          {upload.expires || t("lastDay.none")}
          {!scope && (
            <Button
              variant="subtle"
              size="compact-sm"
              aria-label={t("lastDay.changeOf", { number: upload.number })}
              onClick={() => setEdited(upload)}
            >
              {t("lastDay.change")}
            </Button>
          )}
        </Group>
      ),
    },
    ...counts,
  ];
  return (
    <Section flush title={t("uploads")} description={t("uploads.note")}>
      <DataTable
        label={t("uploads")}
        rows={pool.uploads.toReversed()}
        columns={columns}
        rowKey={({ number }) => number}
        maxHeight={360}
        empty={<Empty title={t("uploads.none")} />}
      />
      {edited && (
        <ExpiryDialog pool={pool.name} upload={edited} onClose={() => setEdited(undefined)} />
      )}
    </Section>
  );
}

export function PoolPage({ pool }: { pool: CouponPool }) {
  const [t, common, { can, scope }] = [useT(), useCommon(), useSession()];
  const [dialog, setDialog] = useState<"add" | "release" | "delete" | "value">();
  const { name, counts } = pool;
  const [title, close] = [inOneLanguage(pool.title) || name, () => setDialog(undefined)];
  const facts = useCountColumns([pool]).map(({ key, cell }) => ({
    label: t(key),
    value: cell(pool),
  }));
  async function remove() {
    await write(CouponService.method.deleteCouponPool, { pool: name });
    go(paths.coupons(), { replace: true });
  }
  const actions = !scope && (
    <>
      {Boolean(counts?.withheld) && (
        <Button variant="default" onClick={() => setDialog("release")}>
          {t("release")}
        </Button>
      )}
      <Button variant="default" onClick={() => setDialog("value")}>
        {t("value.set")}
      </Button>
      <Button variant="default" onClick={() => setDialog("delete")}>
        {common("delete")}
      </Button>
      <Button leftSection={<Plus size={16} />} onClick={() => setDialog("add")}>
        {t("add")}
      </Button>
    </>
  );
  const notice = counts?.withheld
    ? t("withheld.note")
    : Boolean(counts?.total) && !counts?.available && t("none.note");
  return (
    <Page
      title={title}
      parent={{ label: t("title"), to: paths.coupons() }}
      readPoint={false}
      actions={actions}
    >
      <Stack>
        {notice && (
          <Alert role="status" color="yellow" title={!counts?.withheld && t("none")}>
            {notice}
          </Alert>
        )}
        <Section>
          <Facts
            items={[
              { label: t("usage"), value: <Code>{`{{ coupon('${name}') }}`}</Code> },
              ...facts,
              { label: t("value"), value: pool.value?.amount ?? "—" },
            ]}
          />
        </Section>
        <Uploads pool={pool} />
        {can("lookup") && <Holders pool={name} />}
      </Stack>
      {dialog === "value" && <ValueDialog pool={pool} onClose={close} />}
      {dialog === "add" && <AddDialog pool={name} onClose={close} />}
      <ConfirmDialog
        danger
        opened={dialog === "release"}
        title={t("release.title")}
        confirmLabel={t("release")}
        onClose={close}
        onConfirm={() => write(CouponService.method.releaseCoupons, { pool: name })}
      >
        {t("release.note")}
      </ConfirmDialog>
      <ConfirmDialog
        danger
        opened={dialog === "delete"}
        title={t("delete.title", { title })}
        confirmLabel={common("delete")}
        onClose={close}
        onConfirm={remove}
      >
        {t("delete.note")}
      </ConfirmDialog>
    </Page>
  );
}
