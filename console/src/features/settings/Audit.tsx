// The audit log, newest first, with filters in the URL.
import { Anchor, Badge, Button, Group, Select, Stack, Text, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useInfiniteQuery } from "@tanstack/react-query";
import { useState } from "react";
import { call } from "@/api";
import { type AuditRecord, AuditService } from "@/api/gen/tagma/access/v1/audit_service_pb";
import { setFragment, useFragment } from "@/app/navigation";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { SearchInput } from "@/ui/SearchInput";
import { Section } from "@/ui/Section";
import { SidePanel } from "@/ui/SidePanel";
import { label } from "./labels";
import { startOfDay } from "./period";
import { useT } from "./texts";

const CATEGORIES = ["change", "export", "reveal", "view", "login", "denied"] as const;
const NO_FILTERS = Object.fromEntries(
  ["actor", "action", "category", "from", "to"].map((key) => [key, undefined]),
);
/** Filters read every record of the period, so it starts short. */
const DEFAULT_PERIOD_MS = 6 * 86_400_000;
const TYPING_PAUSE_MS = 300;
/** More than a cell shows. A record of lookups can list thousands of OneIDs. */
const CELL_CHARACTERS = 200;

function useFilters() {
  const f = useFormat();
  const [firstDay] = useState(() => f.date((Date.now() - DEFAULT_PERIOD_MS) * 1000));
  return {
    actor: useFragment("actor"),
    action: useFragment("action"),
    category: useFragment("category"),
    from: useFragment("from", firstDay),
    to: useFragment("to"),
  };
}

type Filters = ReturnType<typeof useFilters>;

function useRecords(filters: Filters) {
  const { zone } = useFormat();
  const [actor] = useDebouncedValue(filters.actor[0].trim(), TYPING_PAUSE_MS);
  const [action] = useDebouncedValue(filters.action[0].trim(), TYPING_PAUSE_MS);
  const request = {
    actor,
    action,
    category: filters.category[0],
    sinceUnixUs: startOfDay(filters.from[0], zone),
    untilUnixUs: startOfDay(filters.to[0], zone, 1),
  };
  return useInfiniteQuery({
    queryKey: ["audit", request],
    async queryFn({ pageParam, signal }) {
      // A page can be empty although older records match.
      for (let pageToken = pageParam; ;) {
        const method = AuditService.method.listAuditRecords;
        const page = await call(method, { ...request, pageToken }, { signal });
        pageToken = page.nextPageToken;
        if (page.records.length + page.skippedObjects.length > 0 || !pageToken) return page;
      }
    },
    initialPageParam: "",
    getNextPageParam: (page) => page.nextPageToken || undefined,
    placeholderData: keepPreviousData,
    gcTime: 0,
  });
}

export function Audit() {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const filters = useFilters();
  const query = useRecords(filters);
  const [shown, setShown] = useState<AuditRecord>();
  const pages = query.data?.pages ?? [];
  const skipped = new Set(pages.flatMap((page) => page.skippedObjects)).size;
  const columns: Column<AuditRecord>[] = [
    {
      key: "time",
      header: t("audit.time"),
      cell: (record) => (
        <Anchor
          component="button"
          style={{ whiteSpace: "nowrap" }}
          onClick={() => setShown(record)}
        >
          {f.time(record.timeUnixUs)}
        </Anchor>
      ),
    },
    {
      key: "actor",
      header: t("audit.actor"),
      cell: ({ actor }) => (
        <Text truncate maw={160} title={actor}>
          {actor}
        </Text>
      ),
    },
    {
      key: "category",
      header: t("audit.category"),
      cell: (record) => label(t, "audit.category", record.category),
    },
    { key: "action", header: t("audit.action"), cell: (record) => record.action },
    { key: "outcome", header: t("audit.outcome"), cell: (record) => <Outcome record={record} /> },
    { key: "address", header: t("audit.address"), cell: (record) => record.address || "—" },
    {
      key: "details",
      header: t("audit.details"),
      cell: (record) => (
        <Text truncate c="dimmed" maw={280}>
          {detailsOf(record)
            .map((detail) => `${detail.label}: ${detail.value}`)
            .join(" · ")
            .slice(0, CELL_CHARACTERS)}
        </Text>
      ),
    },
  ];
  const reset = (
    <Button variant="default" onClick={() => setFragment(NO_FILTERS)}>
      {t("audit.clear")}
    </Button>
  );
  return (
    <Stack gap="sm">
      <Group gap="xs">
        <FilterFields filters={filters} />
        <Text size="xs" c="dimmed" ml="auto">
          {t("audit.zone", { zone: f.zone })}
        </Text>
        <Button variant="default" loading={query.isRefetching} onClick={() => query.refetch()}>
          {common("refresh")}
        </Button>
      </Group>
      <ErrorNotice error={skipped > 0 && t("audit.skipped", { count: skipped })} />
      <Section flush>
        <Loaded query={query}>
          {() => (
            <DataTable
              label={t("tab.audit")}
              rows={pages.flatMap((page) => page.records)}
              columns={columns}
              rowKey={(record) => `${record.chain} ${record.sequence}`}
              onRowClick={(record) => setShown(record)}
              empty={<Empty title={t("audit.noMatch")} action={reset} />}
            />
          )}
        </Loaded>
      </Section>
      {query.hasNextPage && (
        <Group justify="center">
          <Button
            variant="default"
            loading={query.isFetchingNextPage}
            onClick={() => query.fetchNextPage()}
          >
            {t("audit.older")}
          </Button>
        </Group>
      )}
      {shown && <RecordPanel record={shown} onClose={() => setShown(undefined)} />}
    </Stack>
  );
}

function FilterFields({ filters }: { filters: Filters }) {
  const t = useT();
  const [category, setCategory] = filters.category;
  const search = (key: "actor" | "action") => (
    <SearchInput
      label={t(`audit.${key}`)}
      placeholder={t(`audit.${key}Hint`)}
      w={190}
      value={filters[key][0]}
      onChange={filters[key][1]}
    />
  );
  const day = (key: "from" | "to") => (
    <TextInput
      type="date"
      aria-label={t(`audit.${key}`)}
      w={144}
      value={filters[key][0]}
      onChange={(event) => filters[key][1](event.currentTarget.value)}
    />
  );
  return (
    <>
      {search("actor")}
      {search("action")}
      <Select
        aria-label={t("audit.category")}
        w={144}
        allowDeselect={false}
        data={[
          { value: "all", label: t("audit.anyCategory") },
          ...CATEGORIES.map((value) => ({ value, label: t(`audit.category.${value}`) })),
        ]}
        value={category || "all"}
        onChange={(value) => setCategory(value && value !== "all" ? value : "")}
      />
      {day("from")}
      <Text c="dimmed" aria-hidden>
        –
      </Text>
      {day("to")}
    </>
  );
}

function detailsOf({ details }: AuditRecord) {
  const names = Object.keys(details)
    .filter((name) => details[name])
    .toSorted();
  return names.map((name) => ({ label: name, value: details[name] }));
}

function Outcome({ record: { outcome } }: { record: AuditRecord }) {
  const t = useT();
  if (outcome === "ok") return <Badge color="green">{t("audit.ok")}</Badge>;
  if (outcome === "started") return <Badge color="gray">{t("audit.started")}</Badge>;
  return <Badge color="red">{t("audit.failed")}</Badge>;
}

function RecordPanel({ record, onClose }: { record: AuditRecord; onClose(): void }) {
  const [t, f] = [useT(), useFormat()];
  const time = new Date(Number(record.timeUnixUs / 1000n));
  const failure = !["ok", "started"].includes(record.outcome) && record.outcome;
  return (
    <SidePanel opened onClose={onClose} title={t("audit.record")}>
      <Facts
        items={[
          {
            label: t("audit.time"),
            value: `${time.toLocaleString("sv-SE", { timeZone: f.zone })} (${f.zone})`,
          },
          { label: t("audit.actor"), value: record.actor },
          { label: t("audit.category"), value: label(t, "audit.category", record.category) },
          { label: t("audit.action"), value: record.action },
          {
            label: t("audit.outcome"),
            value: (
              <>
                <Outcome record={record} /> {failure}
              </>
            ),
          },
          { label: t("audit.address"), value: record.address },
          { label: t("audit.token"), value: record.tokenId },
          { label: t("audit.request"), value: record.requestId },
          { label: t("audit.position"), value: `${record.chain} #${record.sequence}` },
          ...detailsOf(record),
        ]}
      />
    </SidePanel>
  );
}
