// One table: its size, columns, events and recent loads.
import { Button, Group, SimpleGrid, Stack, UnstyledButton } from "@mantine/core";
import { useRead, useRpc } from "@/api";
import { useTables } from "@/api/catalog";
import {
  CatalogService,
  type DescribeTableResponse,
  type Table,
} from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { type LoadQuality, QualityService } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import { useSession } from "@/api/session";
import { Link, useFragment } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { AgeText } from "@/features/max-age/DaysInput";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { DriftBadge, DriftWarnings } from "./DriftWarnings";
import { isDeclared, isLoadable } from "./mapping";
import { RejectedLink } from "./RejectedLink";
import { SensitivityProposal } from "./SensitivityProposal";
import { TableActions } from "./TableActions";
import { TableColumns } from "./TableColumns";
import { TableLink } from "./TableLink";
import { kindName, useT } from "./texts";

function Overview({ table, described }: { table: Table; described?: DescribeTableResponse }) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const { summary, events = [] } = described ?? {};
  const people = { expr: `EXISTS (SELECT 1 FROM "${table.name}")` };
  const title = t("table.peopleOf", { table: f.name(table) });
  const { parent } = table;
  const children = useTables().data?.tables.filter((one) => one.parent?.table === table.name) ?? [];
  const columnNames = (names: string[]) =>
    f.list(names.map((name) => f.name(table.columns.find((one) => one.name === name) ?? { name })));
  return (
    <SimpleGrid cols={{ base: 1, md: events.length > 0 ? 2 : 1 }}>
      <Section title={t("table.overview")}>
        <Facts
          items={[
            { label: common("name"), value: table.name },
            { label: t("kind"), value: kindName(t, table) },
            parent && {
              label: t("parent"),
              value: t.rich(parent.array ? "parent.array" : "parent.by", {
                table: <TableLink name={parent.table} />,
                columns: parent.array || columnNames(parent.columns),
              }),
            },
            children.length > 0 && {
              label: t("children"),
              value: (
                <Group gap="0 12px">
                  {children.map(({ name }) => (
                    <TableLink key={name} name={name} />
                  ))}
                </Group>
              ),
            },
            table.hasGuests && {
              label: t("guests"),
              value: parent
                ? t("guests.inherited")
                : t("guests.keep", { column: columnNames(table.guestsBy) }),
            },
            { label: t("rows"), value: f.number(summary?.rows) },
            table.kind !== "reference" && {
              label: t("people"),
              value: <PeopleCount count={summary?.people} people={people} title={title} />,
            },
            table.maxAge !== "" && { label: t("maxAge"), value: <AgeText age={table.maxAge} /> },
            summary?.firstUnixUs !== undefined && {
              label: t("table.range"),
              value: `${f.date(summary.firstUnixUs)} – ${f.date(summary.lastUnixUs)}`,
            },
          ]}
        />
      </Section>
      {events.length > 0 && (
        <Section title={t("table.events")} flush>
          <DataTable
            label={t("table.events")}
            rows={events}
            rowKey={(event) => event.name}
            maxHeight={180}
            columns={[
              { key: "name", header: t("table.event"), cell: f.name },
              {
                key: "rows",
                header: t("rows"),
                align: "right",
                cell: (event) => f.number(event.summary?.rows),
              },
              {
                key: "last",
                header: t("table.lastSeen"),
                cell: (event) => f.time(event.summary?.lastUnixUs),
              },
            ]}
          />
        </Section>
      )}
    </SimpleGrid>
  );
}

interface LoadsProps {
  loads: LoadQuality[];
  shown?: LoadQuality;
  onShow(load: LoadQuality): void;
}

function RecentLoads({ loads, shown, onShow }: LoadsProps) {
  const [t, f] = [useT(), useFormat()];
  return (
    <DataTable
      label={t("table.recent")}
      rows={loads}
      rowKey={(load) => load.producer}
      onRowClick={onShow}
      empty={<Empty title={t("table.noLoads")} />}
      columns={[
        {
          key: "file",
          header: t("file"),
          cell: (load) => (
            <UnstyledButton
              fz="inherit"
              fw={load === shown ? 600 : 400}
              aria-pressed={load === shown}
              onClick={() => onShow(load)}
            >
              {load.file}
            </UnstyledButton>
          ),
        },
        { key: "time", header: t("time"), cell: (load) => f.time(load.finishedUnixUs) },
        {
          key: "rows",
          header: t("rowsWritten"),
          align: "right",
          cell: (load) => f.number(load.rows),
        },
        {
          key: "rejected",
          header: t("rejected"),
          align: "right",
          cell: (load) => <RejectedLink count={load.rejected} of={{ load: load.producer }} />,
        },
        { key: "quality", header: t("quality"), cell: (load) => <DriftBadge of={load} /> },
      ]}
    />
  );
}

function TableDetails({ table }: { table: Table }) {
  const [t, { can }] = [useT(), useSession()];
  const request = { table: table.name };
  const described = useRead(
    CatalogService.method.describeTable,
    can("count") ? request : undefined,
  );
  const reports = useRpc(QualityService.method.listQuality, request);
  const [chosen, setChosen] = useFragment("load");
  const loads = reports.data?.loads ?? [];
  const shown = loads.find((load) => String(load.producer) === chosen) ?? loads[0];
  return (
    <Stack>
      <ErrorNotice error={described.error} onRetry={described.refetch} />
      <Overview table={table} described={described.data} />
      {can("define") && (
        <SensitivityProposal table={table} proposed={reports.data?.proposedSensitive ?? []} />
      )}
      <Warnings of={reports.data} />
      <DriftWarnings of={shown} />
      <TableColumns table={table} quality={shown} />
      <Section title={t("table.recent")} flush>
        <Loaded query={reports}>
          {() => (
            <RecentLoads
              loads={loads}
              shown={shown}
              onShow={(load) => setChosen(String(load.producer))}
            />
          )}
        </Loaded>
      </Section>
    </Stack>
  );
}

export function TablePage({ name }: { name: string }) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const tables = useTables();
  const table = tables.data?.tables.find((one) => one.name === name);
  const upload = withFragment(paths.upload(), { choices: JSON.stringify({ table: name }) });
  return (
    <Page
      title={table ? f.name(table) : name}
      parent={{ label: t("title"), to: paths.sources() }}
      actions={
        table &&
        isDeclared(table) && (
          <>
            <TableActions table={table} />
            {can("upload") && isLoadable(table) && (
              <Button component={Link} to={upload}>
                {t("table.uploadHere")}
              </Button>
            )}
          </>
        )
      }
    >
      <Loaded query={tables}>
        {() =>
          table ? (
            <TableDetails key={name} table={table} />
          ) : (
            <Empty title={t("table.missing", { name })} />
          )
        }
      </Loaded>
    </Page>
  );
}
