// Why a person is, or is not, in an audience: every condition with its result and the person's values.
import { Badge, Button, Group, Modal, Stack, Text } from "@mantine/core";
import { Check, X } from "lucide-react";
import { useState } from "react";
import { call, useLoad } from "@/api";
import { useTags } from "@/api/catalog";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { type LeafTruth, SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { expressionOf, textOf, treeOf } from "@/api/people";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { ExpressionWords } from "@/conditions";
import { useTagValues } from "@/features/tags/values";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { usePersonLabel } from "@/ui/PersonLink";
import { useFocusRestore } from "@/ui/useFocusRestore";
import { useT } from "./texts";
import { type Verdict, verdictOf } from "./verdicts";
import classes from "./Why.module.css";

/** Explains a tree. For a saved audience, it explains the definition, in the audience's time zone. */
function useVerdict(tree: Expression, oneid: bigint) {
  return useLoad(["verdict", tree, oneid], async ({ at, signal }) => {
    const name = tree.kind.case === "segment" ? tree.kind.value : undefined;
    const listed = name
      ? await call(CatalogService.method.listSegments, { logIndex: at.logIndex }, { signal })
      : undefined;
    const saved = listed?.segments.find((segment) => segment.name === name);
    // The results are matched to the conditions by position, which needs the normal form.
    const normal =
      saved?.tree ?? (await treeOf({ expr: await textOf({ tree }, { signal }) }, { signal }));
    const { leaves } = await call(
      SegmentService.method.explain,
      {
        expression: expressionOf({ tree: normal }),
        person: `oneid:${oneid}`,
        at: { ...at, timezone: saved?.timezone },
      },
      { signal },
    );
    return verdictOf(normal, leaves);
  });
}

export function WhyDialog({
  tree,
  oneid,
  onClose,
}: {
  tree: Expression;
  oneid: bigint;
  onClose(): void;
}) {
  const t = useT();
  const [query, name] = [useVerdict(tree, oneid), usePersonLabel(oneid)];
  useFocusRestore(true);
  return (
    <Modal opened onClose={onClose} size={640} title={t("why.title", { name })}>
      <Loaded query={query}>
        {(verdict) => (
          <Stack gap="sm">
            <Group justify="space-between">
              <Badge color={verdict.holds ? "green" : "gray"}>
                {t(verdict.holds ? "why.in" : "why.out")}
              </Badge>
              <Link to={paths.person(oneid)}>{t("why.profile")}</Link>
            </Group>
            <ul className={classes.list}>
              <VerdictItem verdict={verdict} oneid={oneid} />
            </ul>
          </Stack>
        )}
      </Loaded>
    </Modal>
  );
}

interface ItemProps {
  verdict: Verdict;
  oneid: bigint;
}

function VerdictItem({ verdict, oneid }: ItemProps) {
  const t = useT();
  const Icon = verdict.holds ? Check : X;
  const excluded =
    verdict.kind === "not" && verdict.parts[0]?.kind === "condition" ? verdict.parts[0] : undefined;
  const condition = verdict.kind === "condition" ? verdict : excluded;
  const [expanded, setExpanded] = useState(false);
  return (
    <li>
      <div className={classes.line} data-holds={verdict.holds}>
        <div className={classes.words}>
          {verdict.kind !== "condition" && (
            <Text span fw={600} mr="xs">
              {t(`why.${verdict.kind}`)}
            </Text>
          )}
          {condition && <ExpressionWords tree={condition.tree} />}
          {condition?.tree.kind.case === "segment" && (
            <Button
              variant="subtle"
              size="compact-xs"
              ml={4}
              aria-expanded={expanded}
              onClick={() => setExpanded(!expanded)}
            >
              {t(expanded ? "why.collapse" : "why.expand")}
            </Button>
          )}
          {condition?.truth && <Values truth={condition.truth} />}
        </div>
        <span className={classes.result}>
          <Icon size={16} aria-hidden />
          {t(verdict.holds ? "why.met" : "why.unmet")}
        </span>
      </div>
      {condition && expanded && <Definition tree={condition.tree} oneid={oneid} />}
      {verdict.kind !== "condition" && !excluded && (
        <ul className={classes.nested}>
          {verdict.parts.map((part, index) => (
            <VerdictItem key={index} verdict={part} oneid={oneid} />
          ))}
        </ul>
      )}
    </li>
  );
}

function Definition({ tree, oneid }: { tree: Expression; oneid: bigint }) {
  return (
    <Loaded query={useVerdict(tree, oneid)} height={36}>
      {(verdict) => (
        <ul className={classes.nested}>
          <VerdictItem verdict={verdict} oneid={oneid} />
        </ul>
      )}
    </Loaded>
  );
}

function Values({ truth }: { truth: LeafTruth }) {
  const t = useT();
  const common = useCommon();
  const f = useFormat();
  const [tags, values] = [useTags().data?.tags, useTagValues()];
  const show = (kind: string, value: string) =>
    value === "null" ? common("noValue") : f.value(kind, value);
  const ofTags = truth.values.map(({ tag: name, value }) => {
    const tag = tags?.find((each) => each.name === name);
    const text = value === "null" ? common("noValue") : values.text(name, value);
    return t("trait", { tag: f.name(tag ?? { name }), value: text });
  });
  // The result of a subquery is a number, a time, a truth value or text.
  const ofRows = truth.subqueries.map(({ value }) => {
    const kind = /^(true|false)$/.test(value) ? "bool" : "timestamp";
    return t("trait", { tag: t("why.result"), value: show(kind, value) });
  });
  const parts = [...ofTags, ...ofRows];
  if (parts.length === 0) return null;
  return (
    <Text size="xs" c="dimmed">
      {parts.join(" · ")}
    </Text>
  );
}
