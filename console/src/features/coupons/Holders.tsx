// Who has which code of a pool: the first of them, a search, and an export of all.
import { Button, Code, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { call, useRpc } from "@/api";
import { type CouponHolder, CouponService } from "@/api/gen/tagma/delivery/v1/coupon_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useWords } from "@/features/deliveries/words";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { saveFile } from "@/ui/browser";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { notifyError } from "@/ui/notify";
import { PersonLink } from "@/ui/PersonLink";
import { Section } from "@/ui/Section";
import { toCsv } from "./codes";
import { useT } from "./texts";

const SHOWN = 50;
const PAGE = 10_000;
const SEARCH_DELAY_MS = 300;
const method = CouponService.method.listCouponHolders;

async function exportHolders(pool: string) {
  const rows = [["code", "oneid", "delivery", "campaign", "outcome", "sent"]];
  let cursor = "";
  do {
    const page = await call(method, { pool, cursor, limit: PAGE });
    for (const { code, oneid, delivery, campaign, outcome, sentUnixUs } of page.holders) {
      const sent = new Date(Number(sentUnixUs / 1000n)).toISOString();
      rows.push([code, String(oneid), delivery, campaign, outcome, sent]);
    }
    cursor = page.nextCursor;
  } while (cursor);
  saveFile(`${pool}.csv`, new Blob([toCsv(rows)], { type: "text/csv" }));
}

function useColumns(): Column<CouponHolder>[] {
  const [t, f, words] = [useT(), useFormat(), useWords()];
  return [
    { key: "code", header: t("holder.code"), cell: ({ code }) => <Code>{code}</Code> },
    { key: "person", header: t("holder.person"), cell: (row) => <PersonLink oneid={row.oneid} /> },
    {
      key: "source",
      header: t("holder.source"),
      cell: ({ campaign, delivery }) => (
        <Link to={campaign ? paths.campaign(campaign) : paths.delivery(delivery)}>
          {campaign || delivery}
        </Link>
      ),
    },
    {
      key: "outcome",
      header: t("holder.outcome"),
      cell: ({ outcome }) => words.name("outcome", outcome),
    },
    { key: "time", header: t("holder.time"), cell: (row) => f.time(row.sentUnixUs) },
  ];
}

export function Holders({ pool }: { pool: string }) {
  const [t, common, columns, { can }] = [useT(), useCommon(), useColumns(), useSession()];
  const [typed, setTyped] = useState("");
  const [code] = useDebouncedValue(typed.trim(), SEARCH_DELAY_MS);
  const request = code || can("list_members") ? { pool, code, limit: SHOWN } : undefined;
  const query = useRpc(method, request, { staleTime: 0 });
  const saving = useMutation({ mutationFn: () => exportHolders(pool), onError: notifyError });
  const actions = (
    <>
      <TextInput
        type="search"
        aria-label={t("holders.search")}
        placeholder={t("holders.search")}
        value={typed}
        onChange={({ target }) => setTyped(target.value)}
      />
      {can("list_members") && (
        <Button variant="default" loading={saving.isPending} onClick={() => saving.mutate()}>
          {common("export")}
        </Button>
      )}
    </>
  );
  return (
    <Section
      flush
      title={t("holders")}
      description={
        query.data?.nextCursor && t("holders.more", { count: query.data.holders.length })
      }
      actions={actions}
    >
      {request ? (
        <Loaded query={query}>
          {({ holders }) => (
            <DataTable
              label={t("holders")}
              rows={holders}
              columns={columns}
              rowKey={(row) => row.code}
              empty={<Empty title={t(code ? "holders.notFound" : "holders.none")} />}
            />
          )}
        </Loaded>
      ) : (
        <Empty title={t("holders.searchOnly")} />
      )}
    </Section>
  );
}
