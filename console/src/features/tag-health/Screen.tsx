// All tags by quality and usage: which to repair, and which to retire.
import { Stack } from "@mantine/core";
import { CircleCheck, Lock } from "lucide-react";
import type { TagHealth } from "@/api/gen/tagma/tag/v1/tag_health_service_pb";
import { useSession } from "@/api/session";
import { Link, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import { SearchInput } from "@/ui/SearchInput";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { useT as useTagsT } from "../tags/texts";
import { seesHealth, useHealth } from "./queries";
import { Duplicates, Score, useHealthWords } from "./Score";
import { useT } from "./texts";

const TABS = ["attention", "unused", "duplicates", "all"] as const;
type Tab = (typeof TABS)[number];

const BELONGS: Record<Tab, (tag: TagHealth) => boolean> = {
  attention: (tag) => tag.grade !== "healthy",
  unused: (tag) => tag.unused,
  duplicates: (tag) => tag.duplicates.length > 0,
  all: () => true,
};

function HealthTable({ tags, tab }: { tags: TagHealth[]; tab: Tab }) {
  const [t, shared, f, words] = [useT(), useTagsT(), useFormat(), useHealthWords()];
  const columns: Column<TagHealth>[] = [
    {
      key: "tag",
      header: shared("column.tag"),
      width: "24%",
      cell: ({ name }) => (
        <Link plain to={paths.tag(name)}>
          {words.tag(name)}
        </Link>
      ),
    },
    {
      key: "score",
      header: t("score"),
      width: 124,
      cell: (tag) => <Score health={tag} />,
      sortBy: (tag) => tag.score,
    },
    tab === "duplicates"
      ? { key: "overlaps", header: t("overlaps"), cell: (tag) => <Duplicates health={tag} /> }
      : {
          key: "findings",
          header: t("findings"),
          cell: (tag) =>
            f.list(tag.findings.map(({ reason }) => words.word("reason", reason))) || "—",
        },
    {
      key: "owner",
      header: shared("owner"),
      width: 168,
      cell: (tag) => tag.owner || "—",
      sortBy: (tag) => tag.owner,
    },
    {
      key: "queries",
      header: t("queries"),
      align: "right",
      width: 156,
      cell: (tag) => f.number(tag.queries),
      sortBy: (tag) => tag.queries,
    },
    {
      key: "readers",
      header: shared("column.usage"),
      align: "right",
      width: 96,
      cell: (tag) => f.number(tag.readers),
      sortBy: (tag) => tag.readers,
    },
  ];
  return (
    <DataTable
      label={t(`tab.${tab}`)}
      rows={tags}
      columns={columns}
      rowKey={(tag) => tag.name}
      maxHeight="70vh"
      empty={<Empty icon={CircleCheck} title={t("none")} />}
    />
  );
}

export default function Screen() {
  const [t, session] = [useT(), useSession()];
  if (seesHealth(session)) return <HealthPage />;
  return (
    <Page title={t("title")}>
      <Empty icon={Lock} title={t("scoped")} />
    </Page>
  );
}

function HealthPage() {
  const [t, shared, words, query] = [useT(), useTagsT(), useHealthWords(), useHealth([])];
  const [[chosen, setTab], [search, setSearch]] = [useFragment("tab"), useFragment("search")];
  const tab = TABS.find((each) => each === chosen) ?? "attention";
  const wanted = search.trim().toLowerCase();
  const found = (query.data?.tags ?? [])
    .filter(({ name, owner }) =>
      `${name} ${words.tag(name)} ${owner}`.toLowerCase().includes(wanted),
    )
    .sort((one, other) => one.score - other.score);
  const tabs = TABS.map((value) => ({
    value,
    label: `${t(`tab.${value}`)} ${query.data ? found.filter(BELONGS[value]).length : ""}`,
  }));
  return (
    <Page
      title={t("title")}
      parent={{ label: shared("title"), to: paths.tags() }}
      tabs={<PageTabs value={tab} onChange={setTab} tabs={tabs} />}
    >
      <Loaded query={query} height={400}>
        {({ unmeasuredTags: tags, countedSince: date }) => (
          <Stack>
            {tags > 0 && <Warnings of={{ warnings: [t("measuring", { tags })] }} />}
            <Section
              flush
              title={t(`tab.${tab}`)}
              description={t(`about.${tab}`, { date })}
              actions={<SearchInput label={t("search")} value={search} onChange={setSearch} />}
            >
              <HealthTable tags={found.filter(BELONGS[tab])} tab={tab} />
            </Section>
          </Stack>
        )}
      </Loaded>
    </Page>
  );
}
