// The menus for language, theme and view. The browser remembers the choices.
import { ActionIcon, Group, Menu, useMantineColorScheme } from "@mantine/core";
import { Check, Languages, type LucideIcon, Moon, Sun, SunMoon, Wrench } from "lucide-react";
import type { ReactNode } from "react";
import { useSession } from "@/api/session";
import { setLanguage, useLanguage } from "@/i18n";
import { setAdvanced, useAdvanced } from "./advanced";
import { useT } from "./texts";

interface ChoiceProps<V> {
  label: string;
  icon: LucideIcon;
  value: V;
  options: [V, string][];
  onChange(value: V): void;
}

function Choice<V extends string>({ label, icon: Icon, value, options, onChange }: ChoiceProps<V>) {
  return (
    <Menu position="top-start" width={160}>
      <Menu.Target>
        <ActionIcon size={32} aria-label={label} title={label}>
          <Icon size={16} />
        </ActionIcon>
      </Menu.Target>
      <Menu.Dropdown>
        {options.map(([option, text]) => (
          <Menu.Item
            key={option}
            aria-current={option === value}
            rightSection={option === value && <Check size={14} />}
            onClick={() => onChange(option)}
          >
            {text}
          </Menu.Item>
        ))}
      </Menu.Dropdown>
    </Menu>
  );
}

export function ViewButton() {
  const t = useT();
  const { actor } = useSession();
  return (
    <Choice
      label={t("view")}
      icon={Wrench}
      value={useAdvanced() ? "advanced" : "standard"}
      options={(["standard", "advanced"] as const).map((view) => [view, t(`view.${view}`)])}
      onChange={(view) => setAdvanced(actor, view === "advanced")}
    />
  );
}

export function PreferenceButtons({ children }: { children?: ReactNode }) {
  const t = useT();
  const { colorScheme, setColorScheme } = useMantineColorScheme();
  return (
    <Group gap={0} wrap="nowrap">
      <Choice
        label={t("language")}
        icon={Languages}
        value={useLanguage()}
        options={[
          ["zh", "简体中文"],
          ["en", "English"],
        ]}
        onChange={setLanguage}
      />
      <Choice
        label={t("theme")}
        icon={{ auto: SunMoon, light: Sun, dark: Moon }[colorScheme]}
        value={colorScheme}
        options={(["auto", "light", "dark"] as const).map((scheme) => [
          scheme,
          t(`theme.${scheme}`),
        ])}
        onChange={setColorScheme}
      />
      {children}
    </Group>
  );
}
