// A published tag's coverage, and its people by value.
import { Group, Stack, Text } from "@mantine/core";
import { useRead } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { expressionOf, hasValue, not } from "@/api/people";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { groupExpression, groupStart, isNumeric, isOrdered } from "../people-panel/groups";
import { useT as useTagsT } from "../tags/texts";
import { ValueBars } from "../tags/ValueBars";
import { isUnique, useTagValues } from "../tags/values";
import { NumberHistogram } from "./NumberHistogram";
import { useT } from "./texts";

/** An ordered distribution has at most 32 groups, and is shown whole. */
const ORDERED_ROWS = 32;

export function Distribution({ tag }: { tag: Tag }) {
  const [t, words, common, f] = [useT(), useTagsT(), useCommon(), useFormat()];
  const [name, covered] = [f.name(tag), hasValue(tag.name)];
  const coverage = useRead(SegmentService.method.count, {
    expression: expressionOf({ tree: covered }),
  });
  const values = useRead(
    InsightService.method.distribution,
    isUnique(tag) ? undefined : { tags: [{ tag: tag.name }], histogram: isNumeric(tag.kind) },
  );
  const shown = useTagValues();
  const first = values.data?.tags[0];
  return (
    <Stack gap="sm">
      <Loaded query={coverage} height={40}>
        {({ count, population }) => (
          <Group gap="sm" align="baseline">
            <Text fz={32} fw={600} lh={1.25} data-coverage>
              <PeopleCount
                count={count}
                people={{ tree: covered }}
                title={words("hasValue", { tag: name })}
              />
            </Text>
            <Text c="dimmed">{t("covered", { share: f.share(count, population) })}</Text>
            <Text c="dimmed" ml="auto">
              {t.rich("withoutValue", {
                people: (
                  <PeopleCount
                    count={population - count}
                    people={{ tree: not(covered) }}
                    title={t("withoutValueTitle", { tag: name })}
                  >
                    {common("people", { count: population - count })}
                  </PeopleCount>
                ),
              })}
            </Text>
          </Group>
        )}
      </Loaded>
      {isUnique(tag) ? (
        <Text c="dimmed">{t("textKind")}</Text>
      ) : (
        <Loaded query={values} height={160}>
          {({ tags: [found] }) =>
            found?.summary ? (
              <NumberHistogram tag={tag} found={found} summary={found.summary} />
            ) : (
              found &&
              found.groups.length > 0 && (
                <ValueBars
                  tag={name}
                  total={found.withValue[0] ?? 0n}
                  limit={
                    isOrdered(tag.kind) || shown.isOrdered(tag.name) ? ORDERED_ROWS : undefined
                  }
                  rows={shown
                    .sorted(tag.name, found.groups, ({ group }) => groupStart(group))
                    .map(({ group, counts }, index) => ({
                      key: String(index),
                      label: shown.group(tag.name, group),
                      count: counts[0] ?? 0n,
                      get people() {
                        return { tree: groupExpression(tag, group) };
                      },
                    }))}
                />
              )
            )
          }
        </Loaded>
      )}
      {first && !first.summary && first.groups.length > 0 && (
        <Text size="xs" c="dimmed">
          {t(first.groups[0]?.group?.values.case === "bin" ? "binned" : "openValue")}
        </Text>
      )}
      {tag.kind === "set" && (
        <Text size="xs" c="dimmed">
          {t("several")}
        </Text>
      )}
    </Stack>
  );
}
