// Choosing saved audiences and lists to compare with. A choice is `segment:NAME` or `list:NAME`.
import { Group, MultiSelect, Select, Text } from "@mantine/core";
import { useLists, useSegments } from "@/api/catalog";
import { inList, inSegment } from "@/api/people";
import { useFragment } from "@/app/navigation";
import { filterOptions } from "@/features/people-panel/options";
import type { Audience, Baseline } from "@/features/people-panel/queries";
import type { Titled } from "@/features/people-panel/TraitList";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { useT } from "./texts";

export interface Choice extends Titled {
  key: string;
}

/** All saved audiences and lists. */
export function useChoices(): Choice[] {
  const f = useFormat();
  const [segments = [], lists = []] = [useSegments().data?.segments, useLists().data?.lists];
  return [
    ...segments.map((each) => ({
      key: `segment:${each.name}`,
      title: f.name(each),
      tree: inSegment(each.name),
    })),
    ...lists.map(({ name }) => ({ key: `list:${name}`, title: name, tree: inList(name) })),
  ];
}

export function useOptionGroups(except: string | undefined) {
  const t = useT();
  const choices = useChoices().filter(({ key }) => key !== except);
  const items = (prefix: string) =>
    choices
      .filter(({ key }) => key.startsWith(prefix))
      .map(({ key, title }) => ({ value: key, label: title }));
  return [
    { group: t("group.segments"), items: items("segment:") },
    { group: t("group.lists"), items: items("list:") },
  ];
}

/** The baseline under this key of the URL. One that has been deleted gives way to `initial`. */
export function useBaseline(urlKey: string, initial: "everybody" | "rest", audience: Audience) {
  const t = useT();
  const common = useCommon();
  const [asked, set] = useFragment(urlKey, initial);
  const saved = useChoices().find(({ key }) => key === asked);
  const builtIn = asked === "everybody" || asked === "rest" ? asked : initial;
  const people: Baseline = saved?.tree ?? builtIn;
  const builtInTitle =
    builtIn === "rest" ? t("restOf", { audience: audience.title }) : common("everybody");
  return { key: saved?.key ?? builtIn, set, people, title: saved?.title ?? builtInTitle };
}

interface BaselineProps {
  label: string;
  choice: ReturnType<typeof useBaseline>;
  except?: string;
}

export function BaselineSelect({ label, choice, except }: BaselineProps) {
  const t = useT();
  const common = useCommon();
  return (
    <Group gap="xs" wrap="nowrap">
      <Text c="dimmed" aria-hidden>
        {label}
      </Text>
      <Select
        aria-label={label}
        w={184}
        searchable
        filter={filterOptions}
        nothingFoundMessage={t("noMatch")}
        allowDeselect={false}
        onFocus={(event) => event.currentTarget.select()}
        value={choice.key}
        onChange={(key) => choice.set(key ?? undefined)}
        data={[
          { value: "everybody", label: common("everybody") },
          { value: "rest", label: t("rest") },
          ...useOptionGroups(except),
        ]}
      />
    </Group>
  );
}

interface ManyProps {
  value: string[];
  onChange(keys: string[]): void;
  max: number;
  except?: string;
}

export function AudiencesSelect({ value, onChange, max, except }: ManyProps) {
  const t = useT();
  return (
    <MultiSelect
      aria-label={t("overlap.with")}
      placeholder={value.length < max ? t("overlap.add", { count: max }) : undefined}
      searchable
      hidePickedOptions
      filter={filterOptions}
      nothingFoundMessage={t("noMatch")}
      maxValues={max}
      value={value}
      onChange={onChange}
      data={useOptionGroups(except)}
    />
  );
}
