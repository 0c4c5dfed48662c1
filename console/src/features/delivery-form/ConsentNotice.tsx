// Warns of the people in an audience whose tags say that they have not agreed to marketing.
import { Box, Button, Group } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { TriangleAlert } from "lucide-react";
import { call, useLoad } from "@/api";
import { useTags } from "@/api/catalog";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { type Expression, SetOperator } from "@/api/gen/tagma/segment/v1/expression_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { allOf, anyOf, expressionOf, not, tagIs, textOf, treeOf } from "@/api/people";
import type { At } from "@/api/readPoint";
import { useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import ui from "@/ui/ui.module.css";
import { type ConsentTag, consentTags, isRefusal, type Medium } from "./consent";
import { useT } from "./texts";

interface Options {
  at: At;
  signal: AbortSignal;
}

const joined = (join: typeof allOf, parts: Expression[]) =>
  parts.length === 1 && parts[0] ? parts[0] : join(...parts);

/** Reads the values of all people, because a campaign's audience changes. */
async function valuesOf({ name, kind }: ConsentTag, { at, signal }: Options): Promise<string[]> {
  if (kind === "bool") return ["true", "false"];
  if (kind === "int") return ["1", "0"];
  const request = { tags: [{ tag: name }], at };
  const { tags } = await call(InsightService.method.distribution, request, { signal });
  return (tags[0]?.groups ?? []).flatMap(({ group }) =>
    group?.values.case === "value" ? [group.values.value] : [],
  );
}

/** The people who have refused, and the conditions of the audience without them. */
async function findRefusals(audience: string | undefined, tags: ConsentTag[], options: Options) {
  const { at, signal } = options;
  const values = await Promise.all(tags.map((tag) => valuesOf(tag, options)));
  const refusals = tags.flatMap((tag, index) =>
    (values[index] ?? []).filter((value) => isRefusal(tag, value)).map((value) => ({ tag, value })),
  );
  if (refusals.length === 0) return null;
  const tree = audience ? await treeOf({ expr: audience }, { signal }) : undefined;
  const isAnd = tree?.kind.case === "operator" && tree.kind.value === SetOperator.AND;
  const present = !tree ? [] : isAnd ? tree.operands : [tree];
  const conditions = refusals.map(({ tag, value }) => tagIs(tag, value));
  const expression = expressionOf({ tree: joined(allOf, [...present, joined(anyOf, conditions)]) });
  const { count } = await call(SegmentService.method.count, { expression, at }, { signal });
  return { count, refusals, without: joined(allOf, [...present, ...conditions.map(not)]) };
}

interface Props {
  /** Absent: anybody can enter. */
  audience: string | undefined;
  /** One for each way in which people are contacted. */
  media: (Medium | undefined)[];
  onChange(audience: string): void;
}

export function ConsentNotice({ audience, media, onChange }: Props) {
  const [t, f, values, listed] = [useT(), useFormat(), useTagValues(), useTags().data?.tags ?? []];
  const tags = consentTags(
    listed.filter(({ newest }) => newest),
    media,
  );
  const found = useLoad(
    ["consent refusals", audience, tags],
    (options) => findRefusals(audience, tags, options),
    { enabled: tags.length > 0 },
  );
  const fix = useMutation({ mutationFn: (tree: Expression) => textOf({ tree }) });
  const title = ({ name }: ConsentTag) =>
    f.name(listed.find((tag) => tag.name === name) ?? { name });
  if (tags.length === 0) return null;
  if (found.isError) {
    return (
      <div role="status" className={ui.notice} data-warning>
        <TriangleAlert size={16} />
        <span className={ui.noticeText}>
          {t("consent.unchecked", { tags: f.list(tags.map(title)) })}
        </span>
      </div>
    );
  }
  if (!found.data?.count) return null;
  const { count, refusals, without } = found.data;
  const reasons = refusals.map(({ tag, value }) =>
    t("consent.reason", { tag: title(tag), value: values.text(tag.name, value) }),
  );
  return (
    <div role="status" className={ui.notice} data-warning data-testid="consent">
      <TriangleAlert size={16} />
      <Group gap="xs" align="flex-start" className={ui.noticeText}>
        <Box flex="1 1 360px">
          {t("consent.refused", { count, reasons: reasons.join(t("consent.or")) })}
        </Box>
        <Button
          variant="default"
          loading={fix.isPending || found.isPlaceholderData}
          onClick={() => fix.mutate(without, { onSuccess: (text) => onChange(text) })}
        >
          {t("consent.leaveOut", { count })}
        </Button>
        <ErrorNotice error={fix.error} />
      </Group>
    </div>
  );
}
