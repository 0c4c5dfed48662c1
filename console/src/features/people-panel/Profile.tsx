// The profile of an audience: the tag values that are more or less common than in a baseline.
import { Checkbox, Group, SegmentedControl, Stack, Text } from "@mantine/core";
import { useCommon } from "@/i18n";
import { Loaded } from "@/ui/Loaded";
import { type Audience, type Baseline, useTraits } from "./queries";
import { TgiTable } from "./TgiTable";
import { TraitFilters, TraitList, useSetting, useTraitFilter } from "./TraitList";
import { useT } from "./texts";
import { byIndex, byPeople, PEOPLE_MIN, type Trait } from "./traits";

interface Props {
  audience: Audience;
  baseline: Baseline;
  baselineTitle?: string;
  /** For the side panel: fewer columns and filters, whose state is separate from the page's. */
  compact?: boolean;
}

export function Profile({ audience, baseline, baselineTitle, compact }: Props) {
  const t = useT();
  const common = useCommon();
  const query = useTraits(audience.tree, baseline);
  const filter = useTraitFilter(compact);
  const [direction, setDirection] = useSetting("direction", "above", compact);
  const [own, setOwn] = useSetting("own", "show", compact);
  const sharesOnly = audience.count < PEOPLE_MIN;

  function rank(traits: Trait[]): Trait[] {
    const kept =
      own === "hide" ? traits.filter(({ tag }) => !audience.tags.includes(tag.name)) : traits;
    return sharesOnly ? byPeople(kept) : byIndex(kept, direction === "below" ? "below" : "above");
  }

  return (
    <Stack gap="sm">
      <Group gap="xs">
        <TraitFilters filter={filter} tags={query.data?.response.tags} />
        {!sharesOnly && !filter.tag && (
          <SegmentedControl
            aria-label={t("tgi.direction")}
            value={direction === "below" ? "below" : "above"}
            onChange={setDirection}
            data={[
              { value: "above", label: t("tgi.above") },
              { value: "below", label: t("tgi.below") },
            ]}
          />
        )}
        {!compact && !filter.tag && audience.tags.length > 0 && (
          <Checkbox
            label={t("tgi.hideOwn")}
            checked={own === "hide"}
            onChange={(event) => setOwn(event.currentTarget.checked ? "hide" : "show")}
          />
        )}
      </Group>
      <Text size="xs" c="dimmed">
        {sharesOnly ? t("tgi.tooFew", { count: PEOPLE_MIN }) : t("tgi.note")}
      </Text>
      <Loaded query={query} height={400}>
        {(result) => (
          <TraitList result={result} filter={filter} rank={rank}>
            {(traits) => (
              <TgiTable
                traits={traits}
                target={{ tree: result.target, title: audience.title }}
                baseline={{ tree: result.baseline, title: baselineTitle ?? common("everybody") }}
                columns={sharesOnly ? "shares" : compact ? "compact" : "all"}
                onTag={filter.setTag}
              />
            )}
          </TraitList>
        )}
      </Loaded>
    </Stack>
  );
}
