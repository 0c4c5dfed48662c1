// The title of a definition in the user's language, and its name, which follows a new title.
import { TextInput } from "@mantine/core";
import { nameFrom } from "@/features/audience-builder/document";
import { useCommon, useLanguage } from "@/i18n";
import classes from "./Events.module.css";
import { useT } from "./texts";

interface Props {
  name: string;
  display: Record<string, string> | undefined;
  isNew: boolean;
  onChange(name: string, display: Record<string, string> | undefined): void;
}

export function NameFields({ name, display, isNew, onChange }: Props) {
  const t = useT();
  const common = useCommon();
  const language = useLanguage();
  const { [language]: title = "", ...others } = display ?? {};
  function setTitle(typed: string) {
    const follows = isNew && (!name || name === nameFrom(title));
    onChange(follows ? nameFrom(typed) : name, typed ? { ...others, [language]: typed } : others);
  }
  return (
    <div className={classes.fields}>
      <TextInput
        data-autofocus
        label={common("name")}
        value={title}
        onChange={({ target }) => setTitle(target.value)}
      />
      <TextInput
        label={t("code")}
        readOnly={!isNew}
        value={name}
        onChange={({ target }) => onChange(target.value.trim(), display)}
      />
    </div>
  );
}
