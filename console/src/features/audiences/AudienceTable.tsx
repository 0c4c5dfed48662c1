// The table of audiences with their exact sizes.
import { Anchor, Group, Popover, Skeleton, Text } from "@mantine/core";
import { GitBranch } from "lucide-react";
import { useState } from "react";
import { useReadPoint } from "@/api";
import { go, Link } from "@/app/navigation";
import { useCounts } from "@/conditions/counts";
import { useCommon } from "@/i18n";
import { useErrorText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { type Column, DataTable } from "@/ui/DataTable";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { DeleteDialog, ReaderLinks, RowActions } from "./RowActions";
import type { AudienceRow } from "./rows";
import { useT } from "./texts";

/** All of `all` are counted, so that filtering `rows` sends no request. */
export function AudienceTable({ rows, all }: { rows: AudienceRow[]; all: AudienceRow[] }) {
  const [t, common, f, errorText] = [useT(), useCommon(), useFormat(), useErrorText()];
  const population = useReadPoint()?.population;
  const counts = useCounts(all.map((row) => row.people));
  const [deleting, setDeleting] = useState<AudienceRow>();
  const countOf = (row: AudienceRow) => counts.data?.of(row.people)?.count;

  function size(row: AudienceRow) {
    const result = counts.data?.of(row.people);
    if (!result && counts.isFetching) return <Skeleton height={12} width={48} ml="auto" />;
    if (!result?.problem)
      return <PeopleCount count={result?.count} people={row.people} title={f.name(row)} />;
    return (
      <Text
        span
        size="xs"
        c="var(--danger)"
        title={errorText(result.problem, result.problemDetail)}
      >
        {t("failed")}
      </Text>
    );
  }
  function readers({ readers }: AudienceRow) {
    if (readers.length === 0) return "—";
    return (
      <Popover width={280} trapFocus returnFocus>
        <Popover.Target>
          <Anchor component="button" type="button" miw={24} ta="right">
            {f.number(readers.length)}
          </Anchor>
        </Popover.Target>
        <Popover.Dropdown>
          <ReaderLinks readers={readers} />
        </Popover.Dropdown>
      </Popover>
    );
  }
  const name = (row: AudienceRow) => (
    <div style={{ display: "grid" }}>
      <Group gap={6} wrap="nowrap" miw={0}>
        <Text component={Link} to={row.path} c="var(--text)" fw={600} truncate title={row.name}>
          {f.name(row)}
        </Text>
        {row.readOnly && (
          <GitBranch
            size={14}
            color="var(--text-dimmed)"
            style={{ flex: "none" }}
            role="img"
            aria-label={t("repository")}
          >
            <title>{t("repository")}</title>
          </GitBranch>
        )}
      </Group>
      {row.description && (
        <Text size="xs" c="dimmed" truncate title={inOneLanguage(row.description)}>
          {inOneLanguage(row.description)}
        </Text>
      )}
    </div>
  );
  const columns: Column<AudienceRow>[] = [
    { key: "name", header: common("name"), cell: name, sortBy: f.name },
    {
      key: "kind",
      header: t("kind"),
      width: 96,
      cell: (row) => t(`kind.${row.kind}`),
      sortBy: (row) => row.kind,
    },
    { key: "size", header: t("size"), width: 112, align: "right", cell: size, sortBy: countOf },
    {
      key: "share",
      header: t("share"),
      width: 80,
      align: "right",
      cell: (row) => f.share(countOf(row), population),
    },
    {
      key: "readers",
      header: t("readers"),
      width: 96,
      align: "right",
      cell: readers,
      sortBy: (row) => row.readers.length,
    },
    {
      key: "owner",
      header: common("owner"),
      width: 152,
      cell: (row) => row.owner || "—",
      sortBy: (row) => row.owner || undefined,
    },
    {
      key: "changed",
      header: t("changed"),
      width: 132,
      cell: (row) => <span title={f.time(row.changedUnixUs)}>{f.ago(row.changedUnixUs)}</span>,
      sortBy: (row) => row.changedUnixUs,
    },
    {
      key: "actions",
      header: "",
      width: 52,
      cell: (row) => <RowActions row={row} onDelete={() => setDeleting(row)} />,
    },
  ];
  return (
    <>
      <ErrorNotice error={counts.error} onRetry={counts.refetch} />
      <Section flush>
        <DataTable
          label={t("title")}
          rows={rows}
          columns={columns}
          rowKey={(row) => row.path}
          rowHeight={52}
          maxHeight="calc(100vh - 160px)"
          onRowClick={(row) => go(row.path)}
        />
      </Section>
      {deleting && <DeleteDialog row={deleting} onClose={() => setDeleting(undefined)} />}
    </>
  );
}
