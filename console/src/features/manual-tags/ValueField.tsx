// The input for a manual tag's value, by its kind and its allowed values.
import { Chip, Group, Input, MultiSelect, Select, TagsInput, TextInput } from "@mantine/core";
import type { ManualTag } from "@/api/gen/tagma/tag/v1/manual_tag_service_pb";
import { useTagValues } from "../tags/values";
import { useT } from "./texts";

/** Up to this many choices are shown at once, so that each takes one tap. */
const CHIPS_MAX = 12;

interface Props {
  tag: ManualTag;
  values: string[];
  onChange(values: string[]): void;
}

export function ValueField({ tag, values, onChange }: Props) {
  const [label, shown, isSet] = [useT()("value"), useTagValues(), tag.kind === "set"];
  const allowed = tag.kind === "bool" && tag.values.length === 0 ? ["true", "false"] : tag.values;
  const data = shown
    .sorted(tag.name, allowed, (value) => value)
    .map((value) => ({ value, label: shown.text(tag.name, value) }));
  const setOne = (value: string | null) => onChange(value ? [value] : []);
  if (data.length > CHIPS_MAX) {
    return isSet ? (
      <MultiSelect searchable label={label} data={data} value={values} onChange={onChange} />
    ) : (
      <Select searchable label={label} data={data} value={values[0] ?? null} onChange={setOne} />
    );
  }
  if (data.length > 0) {
    const toggle = (value: string) =>
      onChange(values.includes(value) ? values.filter((one) => one !== value) : [...values, value]);
    return (
      <Input.Wrapper label={label} labelElement="div" role="group" aria-label={label}>
        <Group gap="xs">
          {data.map(({ value, label }) => (
            <Chip
              key={value}
              name={tag.name}
              type={isSet ? "checkbox" : "radio"}
              checked={values.includes(value)}
              onChange={() => (isSet ? toggle(value) : setOne(value))}
            >
              {label}
            </Chip>
          ))}
        </Group>
      </Input.Wrapper>
    );
  }
  if (isSet) return <TagsInput label={label} splitChars={[]} value={values} onChange={onChange} />;
  return (
    <TextInput
      data-autofocus
      label={label}
      type={tag.kind === "date" ? "date" : "text"}
      placeholder={tag.kind === "timestamp" ? "2030-01-31T08:00:00+08:00" : undefined}
      value={values[0] ?? ""}
      onChange={({ target }) => setOne(target.value)}
    />
  );
}
