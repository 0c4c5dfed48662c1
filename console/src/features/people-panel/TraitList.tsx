// What the profile and the comparison share: filters by tag and text, paging and empty states.
import { Button, Select, Stack, Text, UnstyledButton } from "@mantine/core";
import { SearchX, Tags } from "lucide-react";
import { type ReactNode, useState } from "react";
import type { TagInfo } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { allOf } from "@/api/people";
import { Link, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { PeopleCount } from "@/ui/PeopleCount";
import { matches } from "@/ui/pinyin";
import { SearchInput } from "@/ui/SearchInput";
import { groupExpression, groupStart } from "./groups";
import { filterOptions } from "./options";
import type { TraitsResult } from "./queries";
import classes from "./Traits.module.css";
import { useT } from "./texts";
import { type Trait, valuesOfTag } from "./traits";

const PAGE = 30;

/** A setting in the URL. A `local` one is not, so that the panel leaves the page below unchanged. */
export function useSetting(
  key: string,
  initial: string,
  local = false,
): [string, (value: string) => void] {
  const [inUrl, own] = [useFragment(key, initial), useState(initial)];
  return local ? own : inUrl;
}

export function useTraitFilter(local = false) {
  const [tag, setTag] = useSetting("tag", "", local);
  const [search, setSearch] = useSetting("search", "", local);
  return { tag, setTag, search, setSearch };
}

type Filter = ReturnType<typeof useTraitFilter>;

export function TraitFilters({ filter, tags = [] }: { filter: Filter; tags?: TagInfo[] }) {
  const t = useT();
  const f = useFormat();
  return (
    <>
      <Select
        aria-label={t("tgi.tag")}
        w={160}
        searchable
        filter={filterOptions}
        nothingFoundMessage={t("columns.noMatch")}
        placeholder={t("tgi.allTags")}
        clearable
        clearButtonProps={{ "aria-label": t("tgi.allTags") }}
        value={filter.tag || null}
        onChange={(tag) => filter.setTag(tag ?? "")}
        data={tags.map((tag) => ({ value: tag.name, label: f.name(tag) }))}
      />
      <SearchInput
        w={216}
        label={t("tgi.search")}
        value={filter.search}
        onChange={filter.setSearch}
      />
    </>
  );
}

interface ListProps {
  result: TraitsResult;
  filter: Filter;
  /** Chooses and orders the traits while no single tag is chosen. */
  rank(traits: Trait[]): Trait[];
  children(traits: Trait[]): ReactNode;
}

export function TraitList({ result: { response, traits }, filter, rank, children }: ListProps) {
  const t = useT();
  const f = useFormat();
  const values = useTagValues();
  const [limit, setLimit] = useState(PAGE);
  if (response.tags.length === 0) {
    const action = (
      <Button variant="default" component={Link} to={paths.tags()}>
        {t("tgi.noTags.action")}
      </Button>
    );
    return (
      <Empty
        icon={Tags}
        title={t("tgi.noTags.title")}
        description={t("tgi.noTags.description")}
        action={action}
      />
    );
  }
  const chosen = response.tags.some(({ name }) => name === filter.tag);
  const ranked = chosen
    ? values.sorted(filter.tag, valuesOfTag(traits, filter.tag), (t) => groupStart(t.value.group))
    : rank(traits);
  const found = filter.search
    ? ranked.filter(({ tag, value }) =>
        matches(filter.search, tag.name, f.name(tag), values.group(tag.name, value.group)),
      )
    : ranked;
  if (found.length === 0) {
    const title = filter.search ? t("tgi.noMatch", { search: filter.search }) : t("tgi.none");
    return <Empty icon={SearchX} title={title} />;
  }
  return (
    <Stack gap="sm">
      {children(found.slice(0, limit))}
      {found.length > limit && (
        <Button variant="subtle" mx="auto" onClick={() => setLimit(limit + 2 * PAGE)}>
          {t("showMore", { count: found.length - limit })}
        </Button>
      )}
      {response.leftOut.length > 0 && (
        <Text size="xs" c="dimmed">
          {t("tgi.leftOut", { tags: f.list(response.leftOut) })}
        </Text>
      )}
    </Stack>
  );
}

/** A set of people with its name. */
export interface Titled {
  tree: Expression;
  title: string;
}

/** "City: Shanghai". */
export function useTraitName(): (trait: Trait) => string {
  const t = useT();
  const f = useFormat();
  const values = useTagValues();
  return ({ tag, value }) =>
    t("trait", { tag: f.name(tag), value: values.group(tag.name, value.group) });
}

/** The people of one side who have a trait. */
export function useTraitPeople() {
  const [t, nameOf] = [useT(), useTraitName()];
  return (trait: Trait, side: Titled) => ({
    people: { tree: allOf(side.tree, groupExpression(trait.tag, trait.value.group)) },
    title: t("within", { audience: side.title, part: nameOf(trait) }),
  });
}

export function TraitCount({ trait, side, count }: { trait: Trait; side: Titled; count: bigint }) {
  return <PeopleCount count={count} {...useTraitPeople()(trait, side)} />;
}

/** The tag's name, which shows all values of the tag when it is clicked. */
export function TraitTag({ trait: { tag }, onTag }: { trait: Trait; onTag(name: string): void }) {
  const name = useFormat().name(tag);
  return (
    <UnstyledButton className={classes.tag} title={name} onClick={() => onTag(tag.name)}>
      {name}
    </UnstyledButton>
  );
}

export function TraitValue({ trait: { tag, value } }: { trait: Trait }) {
  const label = useTagValues().group(tag.name, value.group);
  return (
    <span className={classes.value} title={label}>
      {label}
    </span>
  );
}
