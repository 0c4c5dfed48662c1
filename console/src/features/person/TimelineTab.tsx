// All rows of a person, newest first, with no time window.
import { Button, MultiSelect, Stack, Text, Title } from "@mantine/core";
import { History } from "lucide-react";
import { useState } from "react";
import { call, queryClient, useLoad } from "@/api";
import { useTables } from "@/api/catalog";
import { ProfileService, type TimelineEntry } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { useFragment } from "@/app/navigation";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import classes from "./person.module.css";
import { RowSummary } from "./RowSummary";
import { byDay } from "./rows";
import { useT } from "./texts";

const PAGE_SIZE = 50;

/** The first `pages` pages at the read point. Pages that were loaded before come from the cache. */
function useTimeline(oneid: bigint, tables: string[], pages: number) {
  return useLoad(["timeline", oneid, tables, pages], async ({ at }) => {
    const entries: TimelineEntry[] = [];
    let after = "";
    for (let page = 0; page === 0 || (page < pages && after); page += 1) {
      const request = { person: `oneid:${oneid}`, tables, pageSize: PAGE_SIZE, after, at };
      const response = await queryClient.fetchQuery({
        queryKey: ["timeline page", request],
        queryFn: () => call(ProfileService.method.timeline, request),
        retry: false,
      });
      entries.push(...response.entries);
      after = response.next;
    }
    return { entries, hasMore: after !== "" };
  });
}

function Days({ entries }: { entries: TimelineEntry[] }) {
  const [t, f] = [useT(), useFormat()];
  const tables = useTables().data?.tables ?? [];
  return byDay(entries, tables, f).map((rows) => (
    <div key={rows[0]?.position} className={classes.day}>
      <Title order={2} className={classes.dayTitle}>
        {rows[0]?.day || t("timeline.noTime")}
      </Title>
      <ol className={classes.entries}>
        {rows.map(({ position, clock, row, table, tableName }) => (
          <li key={position} data-table={tableName}>
            <span className={classes.time}>{clock}</span>
            <RowSummary row={row} table={table} tableLabel={f.name(table ?? { name: tableName })} />
          </li>
        ))}
      </ol>
    </div>
  ));
}

export function TimelineTab({ oneid }: { oneid: bigint }) {
  const [t, f] = [useT(), useFormat()];
  const [filter, setFilter] = useFragment("tables");
  const [pages, setPages] = useState(1);
  const chosen = filter ? filter.split(",") : [];
  const timeline = useTimeline(oneid, chosen, pages);
  const options = (useTables().data?.tables ?? [])
    .filter(({ kind }) => kind !== "reference")
    .map((table) => ({ value: table.name, label: f.name(table) }));
  const labels = chosen.map((name) => options.find(({ value }) => value === name)?.label ?? name);
  function choose(tables: string[]) {
    setPages(1);
    setFilter(tables.join(","));
  }
  return (
    <Stack maw={1040}>
      <MultiSelect
        aria-label={t("timeline.tables")}
        placeholder={filter ? undefined : t("timeline.allTables")}
        maw={480}
        data={options}
        value={chosen}
        onChange={choose}
      />
      <Loaded query={timeline} height={320}>
        {({ entries, hasMore }) =>
          entries.length === 0 ? (
            <Empty
              icon={History}
              title={
                filter ? t("timeline.emptyIn", { tables: f.list(labels) }) : t("timeline.empty")
              }
            />
          ) : (
            <div>
              <Days entries={entries} />
              <div className={classes.timelineEnd}>
                {hasMore ? (
                  <Button
                    variant="default"
                    onClick={() => timeline.isFetching || setPages(pages + 1)}
                  >
                    {t("timeline.older")}
                  </Button>
                ) : (
                  <Text c="dimmed" role="status">
                    {t("timeline.end", { count: entries.length })}
                  </Text>
                )}
              </div>
            </div>
          )
        }
      </Loaded>
    </Stack>
  );
}
