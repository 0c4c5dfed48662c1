// The association rules. Each opens the people who bought both items, or only the first.
import { Select, Stack, Text } from "@mantine/core";
import { Blend, SearchX } from "lucide-react";
import { call, useLoad } from "@/api";
import {
  type AffinityResponse,
  type AffinityRule,
  AffinityService,
} from "@/api/gen/tagma/insight/v1/affinity_service_pb";
import { type FormProps, IncompleteNote } from "@/features/analysis/AnalysisPage";
import { audienceText } from "@/features/analysis/analysis";
import { Starters } from "@/features/analysis/Starters";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { type AffinityForm, isFinished, RULES_MAX, requestOf } from "./form";
import { useT } from "./texts";

export function Result({ form, onChange }: FormProps<AffinityForm>) {
  const [t, f] = [useT(), useFormat()];
  const [request, enabled] = [requestOf(form), (form.fromTag ? form.tag : form.column) !== ""];
  const query = useLoad(
    ["affinity", request],
    async ({ at, signal }) => ({
      found: await call(AffinityService.method.affinity, { ...request, at }, { signal }),
      audience: await audienceText(form.audience),
    }),
    { enabled },
  );
  if (!form.fromTag && !form.rows.table) {
    return (
      <Starters
        icon={Blend}
        title={t("start")}
        choose={(events) => events.slice(0, 1)}
        onStart={([rows = form.rows]) => onChange({ ...form, rows })}
      />
    );
  }
  if (!enabled)
    return <Empty icon={Blend} title={t(form.fromTag ? "choose.tag" : "choose.column")} />;
  const note = ({ buyers, hasMoreItems, items, rules }: AffinityResponse) =>
    [
      t("rules.note", { buyers: f.number(buyers) }),
      hasMoreItems ? t("more", { items: items.length }) : "",
      rules.length === RULES_MAX ? t("cut", { rules: f.number(RULES_MAX) }) : "",
    ].join(" ");
  const itemSelect = ({ items }: AffinityResponse) => (
    <Select
      searchable
      aria-label={t("item")}
      value={form.item}
      allowDeselect={false}
      data={[...new Set(["", form.item, ...items.map(({ value }) => value)])].map((value) => ({
        value,
        label: value || t("item.any"),
      }))}
      onChange={(item) => onChange({ ...form, item: item ?? "" })}
    />
  );
  return (
    <Loaded query={query} height={400}>
      {({ found, audience }) => (
        <Stack gap="md">
          {!isFinished(form) && <IncompleteNote />}
          <Warnings of={found} />
          <Section flush title={t("rules")} description={note(found)} actions={itemSelect(found)}>
            <Rules found={found} audience={audience} />
          </Section>
          <Text size="xs" c="dimmed">
            {t("legend")}
          </Text>
        </Stack>
      )}
    </Loaded>
  );
}

function Rules({
  found: { items, rules },
  audience,
}: {
  found: AffinityResponse;
  audience?: string;
}) {
  const [t, f] = [useT(), useFormat()];
  const name = (key: "item" | "also"): Column<AffinityRule> => {
    const value = (rule: AffinityRule) => items[rule[key]]?.value;
    return { key, header: t(key), cell: value, sortBy: value };
  };
  const ratio = (key: "support" | "confidence" | "lift"): Column<AffinityRule> => ({
    key,
    header: t(key),
    align: "right",
    sortBy: (rule) => rule[key],
    cell: (rule) =>
      key === "lift" ? (
        <Text span inherit fw={600} c={rule.lift > 1 ? undefined : "dimmed"}>
          {rule.lift.toFixed(2)}
        </Text>
      ) : (
        f.percent(rule[key])
      ),
  });
  function people(key: "both" | "prospects"): Column<AffinityRule> {
    const count = (rule: AffinityRule) =>
      key === "both" ? rule.people : (items[rule.item]?.people ?? 0n) - rule.people;
    function cell(rule: AffinityRule) {
      const [item, also] = [items[rule.item], items[rule.also]];
      const pair = `${item?.segment} AND ${key === "both" ? "" : "NOT "}${also?.segment}`;
      return (
        <PeopleCount
          count={count(rule)}
          people={{ expr: audience ? `(${audience}) AND ${pair}` : pair }}
          title={t(`title.${key}`, { item: item?.value, also: also?.value })}
        />
      );
    }
    return { key, header: t(key), align: "right", sortBy: count, cell };
  }
  return (
    <DataTable
      label={t("rules")}
      rows={rules}
      rowKey={({ item, also }) => `${item} ${also}`}
      maxHeight="calc(100vh - 240px)"
      columns={[
        name("item"),
        name("also"),
        ratio("lift"),
        ratio("confidence"),
        ratio("support"),
        people("both"),
        people("prospects"),
      ]}
      empty={<Empty icon={SearchX} title={t("none")} description={t("none.hint")} />}
    />
  );
}
