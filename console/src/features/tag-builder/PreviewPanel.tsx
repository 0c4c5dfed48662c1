// What the form would compute: coverage, distribution and example people.

import { create } from "@bufbuild/protobuf";
import { Stack, Text, Title } from "@mantine/core";
import { lazy, Suspense } from "react";
import type { GroupCounts } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { TagSchema } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { anyOf, everybody } from "@/api/people";
import { toExpression } from "@/conditions";
import { useCommon, useLanguage } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { CodeBlock } from "@/ui/CodeBlock";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { PersonLink } from "@/ui/PersonLink";
import { Warnings } from "@/ui/Warnings";
import { ManualHint } from "../manual-tags/definition";
import { groupStart } from "../people-panel/groups";
import { isModelMethod } from "../predictions/keys";
import { ValueBars, type ValueRow } from "../tags/ValueBars";
import { tagValues } from "../tags/values";
import classes from "./Builder.module.css";
import type { TagForm } from "./form";
import { type Gap, methodGaps } from "./gaps";
import { assignedPeople, overlappingPeople, unmatchedPeople } from "./layerPeople";
import { valueWords } from "./layerValue";
import type { Preview, PreviewState } from "./preview";
import { useT } from "./texts";

const ModelOutlook = lazy(() => import("../predictions/ModelOutlook"));

export function GapList({ gaps }: { gaps: Gap[] }) {
  const t = useT();
  const texts = new Set(gaps.map(({ id, position }) => t(`gap.${id}`, { position })));
  return (
    <ul className={classes.gaps}>
      {[...texts].map((text) => (
        <li key={text}>{text}</li>
      ))}
    </ul>
  );
}

function Result({ preview: { form, response }, current }: { preview: Preview; current: TagForm }) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const { kind, population, rules } = response;
  // The tag as the form would save it.
  const { name, display, text, values } = current.settings;
  const draft = create(TagSchema, { name, display, kind, text, values });
  const shown = tagValues(f, useLanguage(), () => draft);
  const layers = rules ? form.rules.layers : [];
  const conditions = layers.map(({ condition }) => toExpression(condition));
  const otherwise = rules ? current.rules.otherwise.trim() : "";
  const withValue = otherwise ? population : response.withValue;
  const unnamed = (id: string) =>
    current.rules.layers.findIndex((layer) => layer.id === id && !layer.value.trim());

  function valueRows(): ValueRow[] {
    if (!rules) {
      // Tiers and classes read best in the order in which they are defined.
      const order =
        form.method === "rfm"
          ? [...form.rfm.classes, form.rfm.nonBuyers]
          : form.method === "aggregate"
            ? form.aggregate.bins.map(({ value }) => value)
            : [];
      const start = ({ group }: GroupCounts) => groupStart(group);
      const rank = (one: GroupCounts) => order.findIndex((value) => value.trim() === start(one));
      const groups = response.groups.toSorted((a, b) => rank(a) - rank(b));
      return shown.sorted(name, groups, start).map(({ group, counts }, index) => ({
        key: String(index),
        label: shown.group(name, group),
        count: counts[0] ?? 0n,
      }));
    }
    const rest = {
      key: "",
      label: otherwise ? valueWords(f, kind, shown.label(name, otherwise)) : t("preview.unmatched"),
      count: rules.unmatched,
      people: { tree: unmatchedPeople(conditions) },
      muted: !otherwise,
    };
    const assigned = layers.map(({ id, value }, index) => ({
      key: id,
      label:
        unnamed(id) < 0
          ? valueWords(f, kind, shown.label(name, value.trim()))
          : t("layer", { position: unnamed(id) + 1 }),
      count: rules.rules[index]?.assigned ?? 0n,
      people: { tree: assignedPeople(conditions, index) },
    }));
    return [...assigned, rest];
  }
  const overlapping = rules && rules.overlapping > 0n && (
    <PeopleCount
      count={rules.overlapping}
      people={{ tree: overlappingPeople(conditions) }}
      title={t("preview.overlappingTitle")}
    >
      {common("people", { count: rules.overlapping })}
    </PeopleCount>
  );
  const named = !layers.some(({ id }) => unnamed(id) >= 0);
  return (
    <Stack>
      <div role="status">
        <Text fz={32} fw={600} lh={1.25}>
          <PeopleCount
            count={withValue}
            people={rules && { tree: otherwise ? everybody : anyOf(...conditions) }}
            title={t("preview.coveredTitle")}
          />
        </Text>
        <Text c="dimmed">
          {withValue > 0n
            ? t("preview.covered", {
                share: f.share(withValue, population),
                people: common("people", { count: population }),
              })
            : t("preview.nobody")}
        </Text>
      </div>
      <Warnings of={response} />
      {withValue > 0n && (
        <ValueBars tag={t("preview")} rows={valueRows()} total={rules ? population : withValue} />
      )}
      {overlapping && (
        <Text size="xs" c="dimmed">
          {t.rich("preview.overlapping", { people: overlapping })}
        </Text>
      )}
      {response.hasMoreGroups && (
        <Text size="xs" c="dimmed">
          {t("preview.cut")}
        </Text>
      )}
      {rules && methodGaps(current).length > 0 && (
        <Text size="xs" c="dimmed">
          {t("preview.partial")}
        </Text>
      )}
      {named && response.people.length > 0 && (
        <div>
          <Title order={3} mb={4}>
            {t("preview.people")}
          </Title>
          <ul className={classes.people}>
            {response.people.map(({ oneid, values }) => {
              const text = f.list(values.map((value) => shown.text(name, value)));
              return (
                <li key={oneid}>
                  <PersonLink oneid={oneid} />
                  <span title={text}>{text}</span>
                </li>
              );
            })}
          </ul>
        </div>
      )}
      {form.method !== "sql" && response.sql && (
        <details className={classes.details}>
          <summary>{t("preview.sql")}</summary>
          <CodeBlock>{response.sql}</CodeBlock>
        </details>
      )}
    </Stack>
  );
}

export function PreviewPanel({
  form,
  state: { query, ready, pausing },
}: {
  form: TagForm;
  state: PreviewState;
}) {
  const [t, { method }] = [useT(), form];
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <aside className={classes.preview} aria-label={t("preview")} aria-busy={pausing} tabIndex={0}>
      <Title order={2} size="h3">
        {t("preview")}
      </Title>
      <Text size="xs" c="dimmed" mb="sm">
        {t(isModelMethod(method) ? "preview.model" : "preview.about")}
      </Text>
      {method === "manual" ? (
        <ManualHint />
      ) : isModelMethod(method) && methodGaps(form).length === 0 ? (
        <Suspense>
          <ModelOutlook method={method} form={form} />
        </Suspense>
      ) : ready ? (
        <Loaded query={query} height={240}>
          {(preview) => <Result preview={preview} current={form} />}
        </Loaded>
      ) : (
        <div className={classes.waiting}>
          <Text fw={600}>{t("missing")}</Text>
          <GapList gaps={methodGaps(form).length > 0 ? methodGaps(form) : [{ id: "noLayer" }]} />
        </div>
      )}
    </aside>
  );
}
