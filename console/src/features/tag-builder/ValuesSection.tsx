// How a tag's values are shown: whether they are names or codes, and their order and labels.
import { ActionIcon, Button, Group, Select, Stack, Text, TextInput } from "@mantine/core";
import { ArrowDown, ArrowUp, X } from "lucide-react";
import { useState } from "react";
import { Section } from "@/ui/Section";
import { isWhole } from "../tags/codes";
import type { ValueKeys } from "../tags/document";
import classes from "./Builder.module.css";
import type { FormProps } from "./Field";
import type { TagForm } from "./form";
import { elementsOf } from "./layerValue";
import type { Preview } from "./preview";
import { useT } from "./texts";

const LANGUAGES = ["zh", "en"] as const;
/** Values of the preview that are offered. Others can be added by hand. */
const FOUND_MAX = 30;

/** The values that the form produces, in its own order. */
function foundValues(form: TagForm, preview: Preview | undefined): string[] {
  const { method, rules, aggregate, rfm, manual } = form;
  if (method === "rules") {
    const typed = [...rules.layers.map(({ value }) => value), rules.otherwise];
    return form.kind === "set" ? typed.flatMap(elementsOf) : typed;
  }
  if (method === "aggregate") return aggregate.bins.map(({ value }) => value);
  if (method === "rfm") return [...rfm.classes, rfm.nonBuyers];
  if (method === "manual") return manual.values;
  return (preview?.response.groups ?? [])
    .slice(0, FOUND_MAX)
    .flatMap(({ group }) => (group?.values.case === "value" ? group.values.value : []));
}

interface ListProps {
  listed: ValueKeys[];
  found: string[];
  onChange(values: ValueKeys[]): void;
}

function ValueList({ listed, found, onChange }: ListProps) {
  const t = useT();
  const [typed, setTyped] = useState("");
  const produced = new Set(found.map((value) => value.trim()).filter(Boolean));
  const unlisted = [...produced].filter((value) => !listed.some((each) => each.value === value));
  const rows: ValueKeys[] = [...listed, ...unlisted.map((value) => ({ value }))];
  const added = typed.trim();
  const canAdd = added !== "" && !rows.some(({ value }) => value === added);
  function add() {
    if (canAdd) onChange([...rows, { value: added }]);
    setTyped("");
  }
  const move = (row: ValueKeys, to: number) =>
    onChange(rows.filter((each) => each !== row).toSpliced(to, 0, row));
  function line(row: ValueKeys, index: number) {
    const { value, display = {} } = row;
    return (
      <tr key={value}>
        <th scope="row">{value}</th>
        {LANGUAGES.map((code) => (
          <td key={code}>
            <TextInput
              aria-label={t(`values.${code}.of`, { value })}
              value={display[code] ?? ""}
              onChange={({ target }) =>
                onChange(rows.with(index, { value, display: { ...display, [code]: target.value } }))
              }
            />
          </td>
        ))}
        <td>
          <Group gap={0} wrap="nowrap">
            <ActionIcon
              aria-label={t("values.up", { value })}
              disabled={index === 0}
              onClick={() => move(row, index - 1)}
            >
              <ArrowUp size={16} />
            </ActionIcon>
            <ActionIcon
              aria-label={t("values.down", { value })}
              disabled={index === rows.length - 1}
              onClick={() => move(row, index + 1)}
            >
              <ArrowDown size={16} />
            </ActionIcon>
            {!produced.has(value) && (
              <ActionIcon
                aria-label={t("values.remove", { value })}
                onClick={() => onChange(rows.toSpliced(index, 1))}
              >
                <X size={16} />
              </ActionIcon>
            )}
          </Group>
        </td>
      </tr>
    );
  }
  return (
    <details className={classes.details} open={listed.length > 0 || undefined}>
      <summary>{t("values.list")}</summary>
      <Text size="xs" c="dimmed" my="xs">
        {t("values.about")}
      </Text>
      {rows.length > 0 && (
        <table className={classes.valueLabels} aria-label={t("values.list")}>
          <thead>
            <tr>
              {(["value", ...LANGUAGES, "order"] as const).map((key) => (
                <th key={key} scope="col">
                  {t(`values.${key}`)}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>{rows.map(line)}</tbody>
        </table>
      )}
      <Group gap="xs" mt="xs">
        <TextInput
          aria-label={t("values.other")}
          placeholder={t("values.other")}
          value={typed}
          onChange={({ target }) => setTyped(target.value)}
          onKeyDown={({ key, nativeEvent }) => key === "Enter" && !nativeEvent.isComposing && add()}
        />
        <Button variant="default" disabled={!canAdd} onClick={add}>
          {t("values.add")}
        </Button>
        {listed.length > 0 && (
          <Button variant="subtle" color="gray" onClick={() => onChange([])}>
            {t("values.reset")}
          </Button>
        )}
      </Group>
    </details>
  );
}

export function ValuesSection({ form, onChange, preview }: FormProps & { preview?: Preview }) {
  const t = useT();
  const { settings, method } = form;
  const { text = "", values = [] } = settings;
  const inferred = ["rules", "manual"].includes(method) ? "category" : preview?.response.kind;
  const kind = form.kind || inferred || "";
  const set = (part: Partial<typeof settings>) =>
    onChange({ ...form, settings: { ...settings, ...part } });
  const isText = kind === "text" || kind === "category";
  const copies = ["source", "sql", "manual", "firstLast"].includes(method);
  // A key that is set stays visible, so that it can be removed when the kind has changed.
  const offersText = text !== "" || (copies && (isText || isWhole(kind)));
  const offersList = values.length > 0 || (!text && (kind === "category" || kind === "set"));
  if (!offersText && !offersList) return null;
  const choices = (["plain", "name", "code"] as const).filter(
    (each) => each !== "name" || isText || text === each,
  );
  return (
    <Section title={t("values")}>
      <Stack gap="sm">
        {offersText && (
          <Select
            maw={420}
            label={t("text")}
            description={text && t(`text.${text}.about`)}
            inputWrapperOrder={["label", "input", "description"]}
            allowDeselect={false}
            data={choices.map((value) => ({ value, label: t(`text.${value}`) }))}
            value={text || "plain"}
            onChange={(chosen) => set({ text: chosen && chosen !== "plain" ? chosen : undefined })}
          />
        )}
        {offersList && (
          <ValueList
            listed={values}
            found={foundValues(form, preview)}
            onChange={(next) => set({ values: next })}
          />
        )}
      </Stack>
    </Section>
  );
}
