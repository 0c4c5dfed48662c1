// One tag: its distribution, definition, versions and runs.

import { SegmentedControl, Stack } from "@mantine/core";
import { Play, SearchX } from "lucide-react";
import { lazy, Suspense } from "react";
import { problemOf, useRpc } from "@/api";
import { type ShowResponse, type Tag, TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useSession } from "@/api/session";
import { useAdvanced } from "@/app/advanced";
import { useFragment, useParam } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { CodeBlock } from "@/ui/CodeBlock";
import { Empty } from "@/ui/Empty";
import { Facts } from "@/ui/Facts";
import { Loaded, Loading } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { TagLifecycle } from "../changes/TagLifecycle";
import { ScoreTagModel } from "../lookalike/ScoreTag";
import { isModelMethod } from "../predictions/keys";
import { mayManageTag } from "../tags/access";
import { parseDocument, useTagDocument } from "../tags/document";
import { StateBadge } from "../tags/StateBadge";
import { useFollowedTags } from "../tags/staleness";
import { useT as useTagsT } from "../tags/texts";
import { isUnique } from "../tags/values";
import { Trend } from "../trend/Trend";
import { Actions, RunButton } from "./Actions";
import { DefinitionWords } from "./DefinitionWords";
import classes from "./Detail.module.css";
import { Distribution } from "./Distribution";
import { FailureReason, LastRun, Running, StaleNotice, UnfitNotice } from "./RunNotices";
import { useRuns } from "./runs";
import { Sidebar } from "./Sidebar";
import { useT } from "./texts";
import { Versions } from "./Versions";

const ModelPage = lazy(() => import("../predictions/ModelPage"));

function Definition({ tag }: { tag: Tag }) {
  const [t, query] = [useT(), useTagDocument(tag.name)];
  const [chosen, setView] = useFragment("definition");
  const advanced = useAdvanced();
  const views: ("words" | "yaml" | "sql")[] = [tag.method === "sql" ? "sql" : "words"];
  if (advanced) views.push("yaml");
  if (advanced && tag.sql && tag.method !== "sql") views.push("sql");
  const view = views.find((each) => each === chosen) ?? views[0];
  const actions = views.length > 1 && (
    <SegmentedControl
      aria-label={t("definition")}
      data={views.map((value) => ({ value, label: t(`view.${value}`) }))}
      value={view}
      onChange={(next) => setView(next)}
    />
  );
  return (
    <Section title={t("definition")} actions={actions}>
      <Loaded query={query} height={96}>
        {({ documents: [saved] }) =>
          saved &&
          (view === "words" ? (
            <DefinitionWords document={parseDocument(saved.json)} />
          ) : advanced ? (
            <CodeBlock>{view === "yaml" ? saved.yaml : tag.sql}</CodeBlock>
          ) : (
            <details>
              <summary style={{ cursor: "pointer" }}>{t("view.folded")}</summary>
              <CodeBlock>{tag.sql}</CodeBlock>
            </details>
          ))
        }
      </Loaded>
    </Section>
  );
}

function Detail({ tag: loaded, shown }: { tag: Tag; shown: ShowResponse }) {
  const { versions, failures } = shown;
  const [present] = useFollowedTags([loaded.name]);
  // A state of another version belongs to values that the page does not show yet.
  const isSame = present && present.newest?.version === loaded.newest?.version;
  const tag = isSame ? { ...loaded, stale: present.stale, failing: present.failing } : loaded;
  const [t, words, f, session] = [useT(), useTagsT(), useFormat(), useSession()];
  const saved = useTagDocument(tag.name).data?.documents[0];
  const document = saved && parseDocument(saved.json);
  const { running, last } = useRuns(tag);
  const mayManage = mayManageTag(session, tag.method, saved?.origin);
  const earlier = failures.filter(({ logIndex }) => logIndex !== tag.failing?.logIndex);
  return (
    <Page
      title={f.name(tag)}
      description={inOneLanguage(tag.description)}
      parent={{ label: words("title"), to: paths.tags() }}
      badges={<StateBadge tag={tag} />}
      actions={saved && <Actions tag={tag} saved={saved} running={Boolean(running)} />}
    >
      <div className={classes.columns}>
        <Stack>
          {saved && <TagLifecycle saved={saved} mayManage={mayManage} />}
          {running ? (
            <Running run={running} mayCancel={mayManage} />
          ) : (
            <>
              <LastRun tag={tag} document={document} run={last} />
              <StaleNotice tag={tag} mayEdit={mayManage && saved?.origin === "console"} />
            </>
          )}
          <UnfitNotice tag={tag} />
          {tag.newest && isModelMethod(tag.method) && session.can("count") && (
            <Suspense fallback={<Loading height={320} />}>
              <ModelPage tag={tag} document={document} versions={versions} />
            </Suspense>
          )}
          {tag.newest && session.can("count") && (
            <Section title={t("distribution")}>
              <Distribution tag={tag} />
            </Section>
          )}
          {tag.newest && !isUnique(tag) && session.can("count") && <Trend tag={tag} linked />}
          {!tag.newest && !running && !tag.stale && (
            <Section flush>
              <Empty
                icon={Play}
                title={t(tag.failing ? "noValues" : "neverRun")}
                description={
                  tag.nextDueUnixUs !== undefined &&
                  t(tag.failing ? "noValues.next" : "neverRun.next", {
                    time: f.time(tag.nextDueUnixUs),
                  })
                }
                action={mayManage && <RunButton tag={tag} primary />}
              />
            </Section>
          )}
          <Definition tag={tag} />
          {tag.method === "lookalike" && session.can("count") && <ScoreTagModel name={tag.name} />}
          {versions.length > 0 && (
            <Versions
              tag={tag}
              versions={versions}
              readers={saved?.readers ?? []}
              mayRollBack={mayManage}
            />
          )}
          {earlier.length > 0 && (
            <Section title={t("failures")}>
              <Facts
                items={earlier.map((failure) => ({
                  label: `${f.time(failure.asOfUnixUs)} #${failure.run}`,
                  value: <FailureReason failure={failure} tag={tag} document={document} />,
                }))}
              />
            </Section>
          )}
        </Stack>
        <Sidebar tag={tag} saved={saved} />
      </div>
    </Page>
  );
}

export default function Screen() {
  const [t, words] = [useT(), useTagsT()];
  const name = useParam("name") ?? "";
  const query = useRpc(TagService.method.show, { name });
  const gone = query.error && problemOf(query.error).kind === "not_found";
  if (query.data?.tag && !gone) return <Detail tag={query.data.tag} shown={query.data} />;
  return (
    <Page title={name} parent={{ label: words("title"), to: paths.tags() }}>
      <Loaded
        query={query}
        height={320}
        empty={<Empty icon={SearchX} title={t("notFound")} description={t("notFound.about")} />}
      >
        {() => null}
      </Loaded>
    </Page>
  );
}
