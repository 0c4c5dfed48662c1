// The fields of an offer's content, or of the default.
import { Button, Group, Stack, TextInput } from "@mantine/core";
import { Plus } from "lucide-react";
import { useState } from "react";
import { useWords } from "@/features/deliveries/words";
import { TemplateInput } from "@/features/delivery-form/TemplateInput";
import type { OfferContent } from "./draft";
import { useT } from "./texts";

function AddField({ onAdd }: { onAdd(name: string): void }) {
  const t = useT();
  const [name, setName] = useState<string>();
  if (name === undefined) {
    return (
      <Button
        variant="subtle"
        size="compact-sm"
        mr="auto"
        leftSection={<Plus size={14} />}
        onClick={() => setName("")}
      >
        {t("field.add")}
      </Button>
    );
  }
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        if (name) onAdd(name);
        setName(undefined);
      }}
    >
      <Group gap="xs" align="flex-end">
        <TextInput
          autoFocus
          label={t("field.name")}
          description={t("field.note")}
          placeholder="image_url"
          value={name}
          onChange={({ target }) => setName(target.value.trim())}
        />
        <Button type="submit" variant="default">
          {t("field.add")}
        </Button>
      </Group>
    </form>
  );
}

interface Props {
  fields: string[];
  value: OfferContent | undefined;
  onChange(content: OfferContent): void;
  /** The values can hold a person's tags. */
  templates?: boolean;
}

export function ContentFields({ fields, value = {}, onChange, templates }: Props) {
  const words = useWords();
  return (
    <Stack gap="xs">
      {fields.map((name) => {
        const shared = { label: words.name("field", name), value: value[name] ?? "" };
        const set = (text: string) => onChange({ ...value, [name]: text });
        return templates ? (
          <TemplateInput key={name} {...shared} onChange={set} />
        ) : (
          <TextInput key={name} {...shared} onChange={({ target }) => set(target.value)} />
        );
      })}
      <AddField onAdd={(name) => onChange({ [name]: "", ...value })} />
    </Stack>
  );
}
