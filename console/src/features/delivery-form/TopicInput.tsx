// Names what a marketing message is about, so that a customer can leave only that.
import { TextInput } from "@mantine/core";
import { useT } from "./texts";

interface Props {
  value: string | undefined;
  onChange(topic: string | undefined): void;
}

export function TopicInput({ value, onChange }: Props) {
  const t = useT();
  return (
    <TextInput
      label={t("topic")}
      description={t(value ? "topic.note" : "topic.note.none")}
      inputWrapperOrder={["label", "input", "description"]}
      placeholder={t("topic.example")}
      styles={{ wrapper: { maxWidth: 326, marginBottom: 4 } }}
      value={value ?? ""}
      onChange={({ target }) => onChange(target.value || undefined)}
      onBlur={() => value !== value?.trim() && onChange(value?.trim() || undefined)}
    />
  );
}
