// The input for a layer's value, by the kind of the tag.
import { Select, TagsInput, TextInput, type TextInputProps } from "@mantine/core";
import { useCommon } from "@/i18n";
import { elementsOf, typedValue } from "./layerValue";

interface ValueProps extends Pick<TextInputProps, "aria-label" | "placeholder"> {
  kind: string;
  value: string;
  onChange(value: string): void;
}

export function ValueInput({ kind, value, onChange, ...input }: ValueProps) {
  const common = useCommon();
  if (kind === "set") {
    return (
      <TagsInput
        miw={180}
        {...input}
        splitChars={[]}
        value={elementsOf(value)}
        onChange={(elements) => onChange(typedValue(elements))}
      />
    );
  }
  if (kind !== "bool")
    return (
      <TextInput
        w={180}
        {...input}
        value={value}
        onChange={({ target }) => onChange(target.value)}
      />
    );
  const data = [
    { value: "true", label: common("yes") },
    { value: "false", label: common("no") },
  ];
  return (
    <Select
      w={180}
      {...input}
      data={data}
      value={value || null}
      onChange={(chosen) => onChange(chosen ?? "")}
    />
  );
}
