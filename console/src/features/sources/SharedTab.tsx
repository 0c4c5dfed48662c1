// Identifiers that several people gave, such as a family's phone number, for review.
import { Button, Pagination, Stack } from "@mantine/core";
import { ShieldCheck } from "lucide-react";
import { useState } from "react";
import { useRpc } from "@/api";
import { IdentityService } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { PersonLink } from "@/ui/PersonLink";
import { Section } from "@/ui/Section";
import { merge } from "../person/corrections";
import { identifierName, useT } from "./texts";

const PAGE_ROWS = 100;

/** The person who has an identifier, and one other who gave it. */
interface Pair {
  type: string;
  value: string;
  oneid: bigint;
  other: bigint;
}

export function SharedTab() {
  const t = useT();
  const [page, setPage] = useState(1);
  const [merging, setMerging] = useState<Pair>();
  const request = { limit: PAGE_ROWS, offset: (page - 1) * PAGE_ROWS };
  const query = useRpc(IdentityService.method.listShared, request);
  const pages = Math.max(page, Math.ceil(Number(query.data?.total ?? 0) / PAGE_ROWS));
  const columns: Column<Pair>[] = [
    { key: "value", header: t("quarantine.value"), cell: ({ value }) => value },
    { key: "type", header: t("list.type"), cell: ({ type }) => identifierName(t, type) },
    { key: "holder", header: t("shared.holder"), cell: (one) => <PersonLink oneid={one.oneid} /> },
    { key: "other", header: t("shared.other"), cell: (one) => <PersonLink oneid={one.other} /> },
    {
      key: "merge",
      header: "",
      align: "right",
      cell: (pair) => (
        <Button variant="subtle" size="compact-sm" onClick={() => setMerging(pair)}>
          {t("shared.merge")}
        </Button>
      ),
    },
  ];
  return (
    <Stack>
      <Section title={t("tab.shared")} description={t("shared.help")} flush>
        <Loaded query={query}>
          {({ identifiers }) => (
            <DataTable
              label={t("tab.shared")}
              rows={identifiers.flatMap(({ type, value, oneid, otherOneids }) =>
                otherOneids.map((other) => ({ type, value, oneid, other })),
              )}
              rowKey={(_, index) => index}
              columns={columns}
              empty={<Empty icon={ShieldCheck} title={t("shared.empty")} />}
            />
          )}
        </Loaded>
      </Section>
      {pages > 1 && (
        <Pagination
          total={pages}
          value={page}
          onChange={setPage}
          withControls={false}
          getItemProps={(page) => ({ "aria-label": t("quarantine.pages", { page }) })}
        />
      )}
      <ConfirmDialog
        opened={Boolean(merging)}
        onClose={() => setMerging(undefined)}
        title={t("shared.merge")}
        confirmLabel={t("shared.merge")}
        onConfirm={async () => merging && (await merge(merging.oneid, merging.other))}
      >
        {merging && t("shared.mergeHelp", { value: merging.value })}
      </ConfirmDialog>
    </Stack>
  );
}
