// Identifiers that linked too many people, and their release.
import { Button, Pagination, Stack } from "@mantine/core";
import { ShieldCheck } from "lucide-react";
import { useState } from "react";
import { useRpc, write } from "@/api";
import {
  IdentityService,
  type QuarantinedIdentifier,
} from "@/api/gen/tagma/identity/v1/identity_service_pb";
import { useSession } from "@/api/session";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { PersonLink } from "@/ui/PersonLink";
import { Section } from "@/ui/Section";
import { useT } from "./texts";

const PAGE_ROWS = 100;

export function QuarantineTab() {
  const [t, { can }] = [useT(), useSession()];
  const [page, setPage] = useState(1);
  const [releasing, setReleasing] = useState<QuarantinedIdentifier>();
  const request = { limit: PAGE_ROWS, offset: (page - 1) * PAGE_ROWS };
  const query = useRpc(IdentityService.method.listQuarantined, request);
  const pages = Math.ceil(Number(query.data?.total ?? 0) / PAGE_ROWS);
  const columns: Column<QuarantinedIdentifier>[] = [
    { key: "value", header: t("quarantine.value"), cell: ({ value }) => value ?? "—" },
    { key: "type", header: t("list.type"), cell: ({ type }) => type || "—" },
    {
      key: "rule",
      header: t("reason"),
      cell: ({ strongerType: type }) =>
        type ? t("quarantine.sharing", { type }) : t("quarantine.threshold"),
    },
    {
      key: "holder",
      header: t("quarantine.holder"),
      cell: ({ oneid }) => (oneid ? <PersonLink oneid={oneid} /> : "—"),
    },
    {
      key: "release",
      header: "",
      align: "right",
      // A masked value cannot be named in a request.
      cell: (identifier) =>
        identifier.value &&
        can("reveal") && (
          <Button
            variant="subtle"
            size="compact-sm"
            aria-label={t("release.of", { value: identifier.value })}
            onClick={() => setReleasing(identifier)}
          >
            {t("release")}
          </Button>
        ),
    },
  ];
  const identifier = `${releasing?.type}:${releasing?.value}`;
  return (
    <Stack>
      <Section flush>
        <Loaded query={query}>
          {({ identifiers }) => (
            <DataTable
              label={t("tab.quarantine")}
              rows={identifiers}
              rowKey={(_, index) => index}
              columns={columns}
              empty={
                <Empty
                  icon={ShieldCheck}
                  title={t("quarantine.empty")}
                  description={t("quarantine.help")}
                />
              }
            />
          )}
        </Loaded>
      </Section>
      {Math.max(pages, page) > 1 && (
        <Pagination
          total={Math.max(pages, page)}
          value={page}
          onChange={setPage}
          withControls={false}
          getItemProps={(page) => ({ "aria-label": t("quarantine.pages", { page }) })}
        />
      )}
      <ConfirmDialog
        opened={Boolean(releasing)}
        onClose={() => setReleasing(undefined)}
        title={t("release")}
        confirmLabel={t("release")}
        danger
        onConfirm={() => write(IdentityService.method.release, { identifier })}
      >
        {releasing && t("release.help", { value: releasing.value })}
      </ConfirmDialog>
    </Stack>
  );
}
