// What the form would compute: coverage, distribution and example people.
import { Stack, Text, Title } from "@mantine/core";
import { anyOf, everybody } from "@/api/people";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { toExpression } from "@/conditions";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { CodeBlock } from "@/ui/CodeBlock";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Warnings } from "@/ui/Warnings";
import { ManualHint } from "../manual-tags/definition";
import { groupLabel } from "../people-panel/groups";
import { ValueBars, type ValueRow } from "../tags/ValueBars";
import classes from "./Builder.module.css";
import type { TagForm } from "./form";
import { type Gap, methodGaps } from "./gaps";
import { assignedPeople, overlappingPeople, unmatchedPeople } from "./layerPeople";
import { valueWords } from "./layerValue";
import type { Preview, PreviewState } from "./preview";
import { useT } from "./texts";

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
  const layers = rules ? form.rules.layers : [];
  const conditions = layers.map(({ condition }) => toExpression(condition));
  const otherwise = rules ? current.rules.otherwise.trim() : "";
  const withValue = otherwise ? population : response.withValue;
  const unnamed = (id: string) =>
    current.rules.layers.findIndex((layer) => layer.id === id && !layer.value.trim());

  function valueRows(): ValueRow[] {
    if (!rules) {
      const rows = response.groups.map(({ group, counts }, index) => ({
        key: String(index),
        label: groupLabel(f, kind, group),
        count: counts[0] ?? 0n,
      }));
      // Tiers and classes read best in the order in which they are defined.
      const order =
        form.method === "rfm"
          ? [...form.rfm.classes, form.rfm.nonBuyers]
          : form.method === "aggregate"
            ? form.aggregate.bins.map(({ value }) => value)
            : [];
      const rank = ({ label }: ValueRow) => order.findIndex((value) => value.trim() === label);
      return rows.toSorted((a, b) => rank(a) - rank(b));
    }
    const rest = {
      key: "",
      label: otherwise ? valueWords(f, kind, otherwise) : t("preview.unmatched"),
      count: rules.unmatched,
      people: { tree: unmatchedPeople(conditions) },
      muted: !otherwise,
    };
    const assigned = layers.map(({ id, value }, index) => ({
      key: id,
      label:
        unnamed(id) < 0 ? valueWords(f, kind, value) : t("layer", { position: unnamed(id) + 1 }),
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
              const text = f.list(values.map((value) => f.value(kind, value)));
              return (
                <li key={oneid}>
                  <Link to={paths.person(oneid)}>{String(oneid)}</Link>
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
  const t = useT();
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <aside className={classes.preview} aria-label={t("preview")} aria-busy={pausing} tabIndex={0}>
      <Title order={2} size="h3">
        {t("preview")}
      </Title>
      <Text size="xs" c="dimmed" mb="sm">
        {t("preview.about")}
      </Text>
      {form.method === "manual" ? (
        <ManualHint />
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
