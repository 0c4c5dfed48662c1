// The result pane: the exact count, its share, the waterfall and example people.
import { Anchor, Button, Text, VisuallyHidden } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import { type ReactNode, useMemo } from "react";
import { useReadPoint } from "@/api";
import { everybody, type People } from "@/api/people";
import { openPeople } from "@/app/navigation";
import { Bar } from "@/charts/Bar";
import { emptyGroup, fromExpression, type Group, toExpression } from "@/conditions";
import { useResults } from "@/conditions/context";
import { type Counts, useCounts } from "@/conditions/counts";
import { reveal } from "@/conditions/focus";
import { usePrinted } from "@/conditions/language";
import { incompleteIds } from "@/conditions/model/gaps";
import { ownTree } from "@/conditions/model/toTree";
import { allNodes } from "@/conditions/model/walk";
import { waterfall } from "@/conditions/model/waterfall";
import { clauseWords, nodeWords } from "@/conditions/sentences";
import { useVocabulary } from "@/conditions/vocabulary";
import { StaleTags } from "@/features/tags/StaleTags";
import { useCommon } from "@/i18n";
import { useErrorText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { PeopleCount } from "@/ui/PeopleCount";
import classes from "./Builder.module.css";
import { Examples } from "./Examples";
import { useT } from "./texts";
import { useTextCheck } from "./useTextCheck";

export function CardResults({ timezone }: { timezone?: string }) {
  const [t, errorText] = [useT(), useErrorText()];
  const { counted, total, details } = useResults();
  const people = useMemo(() => ({ tree: toExpression(counted) }), [counted]);
  const incomplete = incompleteIds(counted);
  const result = total.data?.results[0];
  // A limit on the whole expression, such as its depth, is not the fault of any one card.
  const onNoCard =
    !details.isPlaceholderData &&
    !allNodes(counted).some((node) => {
      const tree = ownTree(node);
      return tree && !node.disabled && details.data?.of({ tree })?.problem;
    });
  return (
    <aside className={classes.results} aria-label={t("results")}>
      <Total
        people={people}
        total={total}
        problem={onNoCard ? errorText(result?.problem, result?.problemDetail) : undefined}
      >
        {incomplete[0] && (
          <Text size="xs" c="var(--warning)">
            {t("count.incomplete", { count: incomplete.length })}{" "}
            <Anchor
              component="button"
              type="button"
              size="xs"
              underline="always"
              onClick={() => reveal(incomplete[0] ?? "", "input")}
            >
              {t("count.show")}
            </Anchor>
          </Text>
        )}
      </Total>
      <Waterfall group={counted} counts={details} />
      <Examples people={people} group={counted} total={total} timezone={timezone} />
    </aside>
  );
}

export function TextResults({ text, timezone }: { text: string; timezone?: string }) {
  const t = useT();
  const { people, total, tree } = useTextCheck(text, timezone);
  const group = useMemo(() => (tree ? fromExpression(tree) : emptyGroup()), [tree]);
  const steps = useCounts(
    waterfall(group).map((step) => ({ tree: step.tree })),
    { enabled: !total.isFetching, timezone },
  );
  return (
    <aside className={classes.results} aria-label={t("results")}>
      <Total people={people} total={total} />
      <Waterfall group={group} counts={steps} />
      <Examples people={people} group={group} total={total} timezone={timezone} />
    </aside>
  );
}

interface TotalProps {
  people: People;
  total: UseQueryResult<Counts>;
  /** Shown for an invalid expression instead of a pointer to the marked condition. */
  problem?: string;
  children?: ReactNode;
}

function Total({ people, total, problem, children }: TotalProps) {
  const [t, f] = [useT(), useFormat()];
  const population = useReadPoint()?.population;
  const result = total.data?.results[0];
  const count = result?.count;
  return (
    <section>
      <h2 className={classes.heading}>{t("count")}</h2>
      <div aria-busy={total.isPending || total.isPlaceholderData} data-total>
        <div className={classes.total}>
          {total.isPending || (
            <PeopleCount count={count} people={people} title={t("thisAudience")} />
          )}
        </div>
        {count !== undefined && (
          <>
            <Text size="xs" c="dimmed" mb="xs">
              {t("share", { share: f.share(count, population), population: f.number(population) })}
            </Text>
            <Bar share={Number(count) / Number(population || 1n)} />
          </>
        )}
        {result?.problem && (
          <Text size="xs" c="var(--danger)">
            {problem ?? t("count.invalid")}
          </Text>
        )}
      </div>
      <VisuallyHidden role="status">
        {count !== undefined && t("announce", { count })}
      </VisuallyHidden>
      <ErrorNotice error={total.error} onRetry={total.refetch} />
      {children}
      <StaleTags people={people} />
      <Button
        variant="default"
        mt={4}
        disabled={!count}
        onClick={() => openPeople(people, t("thisAudience"))}
      >
        {t("insight")}
      </Button>
    </section>
  );
}

function Waterfall({ group, counts }: { group: Group; counts: UseQueryResult<Counts> }) {
  const [t, v, common, printed] = [useT(), useVocabulary(), useCommon(), usePrinted(group)];
  const population = useReadPoint()?.population;
  const steps = useMemo(() => waterfall(group), [group]);
  if (steps.length === 0) return null;
  const rows = steps.map(({ node, tree }, index) => {
    const words = nodeWords(v, node, printed);
    return {
      key: node.id,
      label: index === 0 ? words : `${v.t(group.op)} ${clauseWords(v, node, printed)}`,
      title: index === 0 ? words : t("waterfall.upTo", { condition: words }),
      tree,
      count: counts.data?.of({ tree })?.count,
    };
  });
  const all = {
    key: "all",
    label: common("everybody"),
    title: common("everybody"),
    tree: everybody,
    count: population,
  };
  return (
    <section>
      <h2 className={classes.heading}>{t("waterfall")}</h2>
      <ol className={classes.list} aria-busy={counts.isPlaceholderData} aria-label={t("waterfall")}>
        {[all, ...rows].map(({ key, label, title, tree, count }) => (
          <li key={key}>
            <div className={classes.line}>
              <span className={classes.step} title={label}>
                {label}
              </span>
              <PeopleCount count={count} people={{ tree }} title={title} />
            </div>
            <Bar
              share={Number(count ?? 0n) / Number(population || 1n)}
              color={key === "all" ? "var(--muted)" : undefined}
            />
          </li>
        ))}
      </ol>
      <ErrorNotice error={counts.error} onRetry={counts.refetch} />
    </section>
  );
}
