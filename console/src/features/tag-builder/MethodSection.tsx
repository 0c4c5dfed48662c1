// Chooses how a tag is computed, and shows that method's form.
import { Select, Stack, Text } from "@mantine/core";
import {
  Code,
  Coins,
  Columns3,
  Grid2x2,
  Heart,
  History,
  Layers as LayersIcon,
  Lightbulb,
  PenLine,
  Sigma,
  Target,
  TrendingUp,
} from "lucide-react";
import { lazy, Suspense } from "react";
import { asTable, usePurchase } from "@/api/businessEvents";
import { useTables } from "@/api/catalog";
import { useSession } from "@/api/session";
import { ColumnSelect } from "@/conditions";
import { useFormat } from "@/i18n/format";
import { Section } from "@/ui/Section";
import { ManualForm } from "../manual-tags/definition";
import { RecommendForm } from "../recommend-tag/RecommendForm";
import { mayWriteSql } from "../tags/access";
import { useT as useTagsT } from "../tags/texts";
import { kindName } from "../tags/words";
import classes from "./Builder.module.css";
import { AggregateForm, FirstLastForm, PreferenceForm } from "./EventMethods";
import { Field, type FormProps } from "./Field";
import { METHODS, type Method, withMethod, withSource } from "./form";
import { Layers } from "./Layers";
import type { Preview } from "./preview";
import { RfmForm } from "./RfmForm";
import { useT } from "./texts";

const ModelForm = lazy(() => import("../predictions/ModelForm"));
const SqlForm = lazy(() => import("./SqlForm"));

const ICONS = {
  rules: LayersIcon,
  aggregate: Sigma,
  firstLast: History,
  preference: Heart,
  rfm: Grid2x2,
  recommend: Lightbulb,
  predict: Target,
  lifetime_value: Coins,
  uplift: TrendingUp,
  manual: PenLine,
  source: Columns3,
  sql: Code,
};

/** The kinds that a user can choose. An empty one is inferred. */
const KINDS: Partial<Record<Method, string[]>> = {
  rules: ["category", "bool", "int"],
  manual: ["category", "set", "text", "bool", "int", "decimal(18,2)", "date"],
  source: ["", "category", "text"],
  sql: ["", "category", "set", "text", "bool", "int", "decimal(18,2)", "date", "timestamp"],
};

function SourceForm({ form, onChange }: FormProps) {
  const [t, f] = [useT(), useFormat()];
  const tables = useTables().data?.tables.filter(({ kind }) => kind === "attributes");
  const { table, column } = form.source;
  if (tables?.length === 0) return <Text c="dimmed">{t("source.none")}</Text>;
  return (
    <>
      <Field label={t("source.table")}>
        <Select
          w={240}
          aria-label={t("source.table")}
          allowDeselect={false}
          value={table || null}
          data={tables?.map((each) => ({ value: each.name, label: f.name(each) }))}
          onChange={(chosen) => onChange({ ...form, source: { table: chosen ?? "", column: "" } })}
        />
      </Field>
      <Field label={t("source.column")}>
        <ColumnSelect
          table={table}
          value={column}
          token={{ disabled: !table }}
          onChange={(chosen) => onChange({ ...form, source: { table, column: chosen } })}
        />
      </Field>
    </>
  );
}

const FORMS = {
  rules: Layers,
  aggregate: AggregateForm,
  firstLast: FirstLastForm,
  preference: PreferenceForm,
  rfm: RfmForm,
  recommend: RecommendForm,
  predict: ModelForm,
  lifetime_value: ModelForm,
  uplift: ModelForm,
  manual: ManualForm,
  source: SourceForm,
  sql: SqlForm,
};

function KindField({ form, onChange }: FormProps) {
  const [t, words] = [useT(), useTagsT()];
  const kinds = KINDS[form.method];
  if (form.revision)
    return (
      <Text size="xs" c="dimmed">
        {t("kind.fixed", { kind: kindName(words, form.kind) })}
      </Text>
    );
  if (!kinds) return null;
  const value = form.kind || (kinds[0] ?? "");
  const label = (kind: string) =>
    kind ? kindName(words, kind) + kind.replace(/^\w+/, "") : t("kind.auto");
  return (
    <Field label={t("kind")}>
      <Select
        w={180}
        aria-label={t("kind")}
        allowDeselect={false}
        value={value}
        data={[...new Set([...kinds, value])].map((kind) => ({ value: kind, label: label(kind) }))}
        onChange={(kind) => onChange({ ...form, kind: kind ?? "" })}
      />
    </Field>
  );
}

export function MethodSection({ form, onChange, preview }: FormProps & { preview?: Preview }) {
  const [t, session] = [useT(), useSession()];
  const Form = FORMS[form.method];
  const { purchase } = usePurchase();
  function choose(method: Method) {
    const next = withMethod(form, method);
    onChange(purchase && !next.events.rows.table ? withSource(next, asTable(purchase)) : next);
  }
  return (
    <Section title={t("method")}>
      <Stack gap="sm">
        <div role="radiogroup" aria-label={t("method")} className={classes.methods}>
          {METHODS.filter((method) => method !== "sql" || mayWriteSql(session)).map((method) => {
            const Icon = ICONS[method];
            return (
              <label key={method}>
                <input
                  type="radio"
                  name="method"
                  checked={method === form.method}
                  onChange={() => choose(method)}
                />
                <Icon size={16} />
                {t(`method.${method}`)}
              </label>
            );
          })}
        </div>
        <Text c="dimmed">{t(`about.${form.method}`)}</Text>
        <Suspense>
          <Form
            form={form}
            onChange={onChange}
            preview={preview?.form.method === form.method ? preview : undefined}
          />
        </Suspense>
        <KindField form={form} onChange={onChange} />
      </Stack>
    </Section>
  );
}
