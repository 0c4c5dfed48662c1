// The tag catalogue.
import { Button, Select, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { Plus, SearchX } from "lucide-react";
import { useMemo } from "react";
import { useRead, useRpc } from "@/api";
import { useTags } from "@/api/catalog";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useSession } from "@/api/session";
import { Link, setFragment, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { localeOf, useLanguage } from "@/i18n";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { SearchInput } from "@/ui/SearchInput";
import { useT as useLineageT } from "../lineage/texts";
import { seesHealth } from "../tag-health/queries";
import { useT as useHealthT } from "../tag-health/texts";
import { mayCreateTags } from "./access";
import { filterTags, folderTree, inFolder, STATES, UNFILED } from "./catalogue";
import { LEVELS, SENSITIVITIES } from "./document";
import { FolderTree } from "./FolderTree";
import { useFollowedTags } from "./staleness";
import classes from "./Tags.module.css";
import { TagTable } from "./TagTable";
import { Templates } from "./Templates";
import { useT } from "./texts";
import { labeledValues, useTagValues } from "./values";

const FILTERS = ["level", "owner", "sensitivity", "state"] as const;
const SEARCH_CHARACTERS_MAX = 200;

/** The values that contain the search text, by tag. */
function useMatchingValues(search: string, tags: Tag[]) {
  const { label } = useTagValues();
  const [settled] = useDebouncedValue(search, 120);
  const wanted = useSession().can("count") && settled !== "";
  const query = useRead(
    InsightService.method.suggestValues,
    wanted ? { search: settled, limit: 1000 } : undefined,
  );
  const { data, error, isPlaceholderData } = query;
  const values = useMemo(() => {
    const byTag = new Map<string, string[]>();
    // The response may still be that of the previous search.
    const stored = (data?.values ?? []).filter(
      ({ value }) => search && value.toLowerCase().includes(search.toLowerCase()),
    );
    for (const { tag, value } of [...stored, ...labeledValues(tags, search)])
      byTag.set(tag, [...new Set([...(byTag.get(tag) ?? []), label(tag, value)])]);
    return byTag;
  }, [data, search, tags, label]);
  return { values, error, searching: settled !== search || isPlaceholderData || query.isLoading };
}

function useReaderCounts() {
  const { data } = useRpc(DocumentService.method.getDocuments, { kind: "tag", metadataOnly: true });
  return useMemo(
    () => new Map(data?.documents.map(({ name, readers }) => [name, readers.length])),
    [data],
  );
}

/** The tags, of which those that are being updated are followed until that ends. */
function useUpdatedTags(listed: Tag[]): Tag[] {
  const updating = listed.filter(({ stale }) => stale?.refreshing).map(({ name }) => name);
  const followed = useFollowedTags(updating);
  return useMemo(() => {
    const newer = new Map(followed.map((tag) => [tag.name, tag]));
    return listed.map((tag) => newer.get(tag.name) ?? tag);
  }, [listed, followed]);
}

function Catalogue({ tags: listed }: { tags: Tag[] }) {
  const tags = useUpdatedTags(listed);
  const t = useT();
  const locale = localeOf(useLanguage());
  const [search, setSearch] = useFragment("search");
  const [folder, setFolder] = useFragment("folder");
  const [[level], [owner], [sensitivity], [state]] = [
    useFragment("level"),
    useFragment("owner"),
    useFragment("sensitivity"),
    useFragment("state"),
  ];
  const chosen = { level, owner, sensitivity, state };
  const { values, error, searching } = useMatchingValues(search.trim(), tags);
  const readers = useReaderCounts();
  const found = useMemo(
    () => filterTags(tags, { search, level, owner, sensitivity, state }, values),
    [tags, search, level, owner, sensitivity, state, values],
  );
  const folders = useMemo(() => folderTree(tags, found, locale), [tags, found, locale]);
  const shown = useMemo(() => found.filter((tag) => inFolder(tag, folder)), [found, folder]);
  const options = {
    level: LEVELS.map((value) => ({ value, label: t(`level.${value}`) })),
    owner: [...new Set(tags.map((tag) => tag.owner).filter(Boolean))]
      .sort()
      .map((value) => ({ value, label: value })),
    sensitivity: SENSITIVITIES.map((value) => ({ value, label: t(`sensitivity.${value}`) })),
    state: STATES.map((value) => ({ value, label: t(`state.${value}`) })),
  };
  const active = [
    [t("searchFilter"), search],
    [t("folder"), folder === UNFILED ? t("unfiled") : folder],
    ...FILTERS.map((key) => [
      t(key),
      options[key].find(({ value }) => value === chosen[key])?.label ?? chosen[key],
    ]),
  ].flatMap(([name, value]) => (value ? [t("filter", { name, value })] : []));
  const clear = () =>
    setFragment(
      Object.fromEntries(["search", "folder", ...FILTERS].map((key) => [key, undefined])),
    );
  const isUnfiled = (tag: Tag) => inFolder(tag, UNFILED);

  return (
    <div className={classes.catalogue}>
      <FolderTree
        folders={folders}
        total={found.length}
        unfiled={tags.some(isUnfiled) ? found.filter(isUnfiled).length : undefined}
        selected={folder}
        onSelect={setFolder}
      />
      <div className={classes.list}>
        <div className={classes.filters}>
          <SearchInput
            flex="1 1 220px"
            maw={320}
            label={t("search")}
            maxLength={SEARCH_CHARACTERS_MAX}
            value={search}
            onChange={setSearch}
          />
          {FILTERS.map((key) => (
            <Select
              key={key}
              w={120}
              clearable
              aria-label={t(key)}
              placeholder={t(key)}
              data={options[key]}
              value={chosen[key] || null}
              comboboxProps={{ width: "max-content", position: "bottom-start" }}
              onChange={(value) => setFragment({ [key]: value ?? undefined })}
            />
          ))}
          <Text role="status" c="dimmed" ml="auto" aria-busy={searching}>
            {t("found", { count: shown.length })}
          </Text>
        </div>
        <ErrorNotice error={error} />
        <div className={classes.rows}>
          {shown.length > 0 && <TagTable tags={shown} values={values} readers={readers} />}
          {shown.length === 0 && !searching && (
            <Empty
              icon={SearchX}
              title={t("noMatch")}
              description={active.join(" · ")}
              action={
                <Button variant="default" onClick={clear}>
                  {t("clear")}
                </Button>
              }
            />
          )}
        </div>
      </div>
    </div>
  );
}

export default function Screen() {
  const [t, session, query] = [useT(), useSession(), useTags()];
  const create = (
    <Button component={Link} to={paths.tagBuilder()} leftSection={<Plus size={16} />}>
      {t("new")}
    </Button>
  );
  const [health, lineage] = [useHealthT(), useLineageT()];
  const actions = (
    <>
      {seesHealth(session) && (
        <Button variant="default" component={Link} to={paths.tagHealth()}>
          {health("title")}
        </Button>
      )}
      <Button variant="default" component={Link} to={paths.lineage()}>
        {lineage("title")}
      </Button>
      {mayCreateTags(session) && create}
    </>
  );
  return (
    <Page title={t("title")} fill actions={actions}>
      <Loaded query={query} height={400}>
        {({ tags }) => (tags.length > 0 ? <Catalogue tags={tags} /> : <Templates />)}
      </Loaded>
    </Page>
  );
}
