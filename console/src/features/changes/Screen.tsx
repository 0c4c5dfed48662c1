// The list of change requests and of the sends that await approval, or one change request.
import { Stack, Text } from "@mantine/core";
import { ListChecks, SearchX } from "lucide-react";
import { useRpc } from "@/api";
import { type ChangeRequest, PolicyService } from "@/api/gen/tagma/catalog/v1/policy_service_pb";
import { go, Link, useFragment, useParam } from "@/app/navigation";
import { paths } from "@/app/paths";
import { PendingApprovals, usePendingApprovals } from "@/features/deliveries/PendingApprovals";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import { Section } from "@/ui/Section";
import { Review } from "./Review";
import { StageBadge } from "./StageBadge";
import { useT } from "./texts";

const TABS = ["review", "drafts", "closed"] as const;

const tabOf = ({ state }: ChangeRequest) =>
  state === "in_review" ? "review" : state === "draft" ? "drafts" : "closed";

function List() {
  const [t, f] = [useT(), useFormat()];
  const [chosen, setTab] = useFragment("tab");
  const query = useRpc(PolicyService.method.listChanges, {}, { staleTime: 0 });
  // A server without sign-in has only drafts.
  const used = new Set(query.data?.changes.map(tabOf));
  const sends = usePendingApprovals();
  const hasSends = sends.requests.length > 0;
  const initial = used.has("drafts") && !used.has("review") && !hasSends ? "drafts" : "review";
  const tab = TABS.find((each) => each === chosen) ?? initial;
  const tabs = TABS.map((value) => ({ value, label: t(`tab.${value}`) }));
  return (
    <Page title={t("title")} tabs={<PageTabs value={tab} onChange={setTab} tabs={tabs} />}>
      <Stack>
        {tab === "review" && <PendingApprovals {...sends} />}
        {(tab !== "review" || used.has(tab) || !hasSends) && (
          <Section flush>
            <Loaded query={query}>
              {({ changes }) => (
                <DataTable
                  label={t("title")}
                  rows={changes.filter((change) => tabOf(change) === tab)}
                  rowKey={({ id }) => id}
                  onRowClick={({ id }) => go(paths.change(id))}
                  empty={
                    <Empty
                      icon={ListChecks}
                      title={t(`empty.${tab}`)}
                      description={t("empty.about")}
                    />
                  }
                  columns={[
                    {
                      key: "title",
                      header: t("request"),
                      cell: ({ id, title }) => (
                        <Link to={paths.change(id)}>{`#${id} ${inOneLanguage(title)}`}</Link>
                      ),
                    },
                    {
                      key: "changes",
                      header: t("definitions"),
                      cell: (row) => (
                        <Text truncate maw={320}>
                          {f.list(row.changes.map(({ name }) => name))}
                        </Text>
                      ),
                    },
                    {
                      key: "state",
                      header: t("state"),
                      cell: (row) => <StageBadge stage={row.state} />,
                    },
                    { key: "author", header: t("author"), cell: (row) => row.author || "—" },
                    {
                      key: "updated",
                      header: t("updated"),
                      cell: (row) => f.time(row.events.at(-1)?.atUnixUs),
                    },
                  ]}
                />
              )}
            </Loaded>
          </Section>
        )}
      </Stack>
    </Page>
  );
}

function One({ id }: { id: string }) {
  const t = useT();
  const input = /^[1-9]\d{0,17}$/.test(id) ? { id: BigInt(id) } : undefined;
  const query = useRpc(PolicyService.method.listChanges, input, { staleTime: 0 });
  const change = query.data?.changes[0];
  if (change) return <Review change={change} />;
  const missing = <Empty icon={SearchX} title={t("notFound")} />;
  return (
    <Page title={`#${id}`} parent={{ label: t("title"), to: paths.changes() }}>
      {input ? (
        <Loaded query={query} empty={missing}>
          {() => null}
        </Loaded>
      ) : (
        missing
      )}
    </Page>
  );
}

export default function Screen() {
  const id = useParam("id");
  return id ? <One id={id} /> : <List />;
}
