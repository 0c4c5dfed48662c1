// A text that can hold a person's tags, with buttons that insert one, a coupon or a link.
import {
  ActionIcon,
  Button,
  Popover,
  Stack,
  Textarea,
  type TextareaProps,
  TextInput,
} from "@mantine/core";
import { Tags } from "lucide-react";
import { useRef, useState } from "react";
import { useTags } from "@/api/catalog";
import { placeholder } from "@/features/deliveries/spec";
import { useLanguage } from "@/i18n";
import { InsertButtons } from "./InsertButtons";
import { TagInput } from "./TagInput";
import { useT } from "./texts";

function TagForm({ onInsert }: { onInsert(text: string): void }) {
  const t = useT();
  const [tag, setTag] = useState<string>();
  const [fallback, setFallback] = useState("");
  const language = useLanguage();
  const values = useTags().data?.tags.find(({ name }) => name === tag)?.values;
  const labelled = values?.some(({ display }) => display[language]) ? language : undefined;
  return (
    <Stack gap="xs">
      <TagInput
        label={t("insert.tag")}
        value={tag}
        onChange={setTag}
        comboboxProps={{ withinPortal: false }}
      />
      <TextInput
        label={t("insert.fallback")}
        description={t("insert.fallbackNote")}
        value={fallback}
        onChange={({ target }) => setFallback(target.value)}
        onKeyDown={(event) => {
          if (event.key !== "Enter" || event.nativeEvent.isComposing) return;
          event.preventDefault();
          if (tag) onInsert(placeholder(tag, fallback, labelled));
        }}
      />
      <Button disabled={!tag} onClick={() => tag && onInsert(placeholder(tag, fallback, labelled))}>
        {t("insert")}
      </Button>
    </Stack>
  );
}

interface Props extends Omit<TextareaProps, "value" | "onChange"> {
  value: string;
  onChange(text: string): void;
}

export function TemplateInput({ value, onChange, ...rest }: Props) {
  const t = useT();
  const input = useRef<HTMLTextAreaElement>(null);
  const [opened, setOpened] = useState(false);
  const [hasCursor, setHasCursor] = useState(false);
  // The buttons of a short field stay once they appear, so that nothing moves under a click.
  const hasButtons = hasCursor || (rest.minRows ?? 1) > 1;
  function insert(text: string) {
    const area = input.current;
    setOpened(false);
    if (!area) return;
    if (!hasCursor) area.setSelectionRange(value.length, value.length);
    area.setRangeText(text, area.selectionStart, area.selectionEnd, "end");
    onChange(area.value);
    area.focus();
  }
  const button = (
    <Popover opened={opened} onChange={setOpened} position="bottom-end" width={280} trapFocus>
      <Popover.Target>
        <ActionIcon aria-label={t("insert")} title={t("insert")} onClick={() => setOpened(!opened)}>
          <Tags size={16} />
        </ActionIcon>
      </Popover.Target>
      <Popover.Dropdown>
        <TagForm onInsert={insert} />
      </Popover.Dropdown>
    </Popover>
  );
  return (
    <Textarea
      ref={input}
      onFocus={() => setHasCursor(true)}
      inputContainer={(field) => (
        <>
          {field}
          {hasButtons && <InsertButtons onInsert={insert} />}
        </>
      )}
      autosize
      maxRows={16}
      rightSection={button}
      rightSectionProps={{ style: { height: 32 } }}
      value={value}
      onChange={({ target }) => onChange(target.value)}
      {...rest}
    />
  );
}
