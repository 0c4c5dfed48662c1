// The choice of the columns that become tags.
import { Checkbox, Group, Select, Text } from "@mantine/core";
import type { OfferedTag, TagChoice } from "./columnTags";
import classes from "./sources.module.css";
import { typeName, useT } from "./texts";

interface Props {
  offered: readonly OfferedTag[];
  choices: Record<string, TagChoice> | undefined;
  onChange(choices: Record<string, TagChoice>): void;
}

export function ColumnTagFields({ offered, choices, onChange }: Props) {
  const t = useT();
  function set({ key, on, role }: OfferedTag, change: TagChoice) {
    onChange({ ...choices, [key]: { on, role, ...change } });
  }
  return (
    <div className={classes.tags}>
      {offered.map((tag) => {
        const { column, isAge, lastName, roles } = tag;
        const label = isAge ? t("tags.age") : lastName ? t("tags.fullName") : tag.title;
        const type = column.type === "text" ? t("role.value") : typeName(t, column.type);
        return (
          <Group key={tag.key} className={classes.tag} gap="xs" wrap="nowrap">
            <Checkbox
              flex={1}
              miw={0}
              label={label}
              checked={tag.on}
              onChange={({ target }) => set(tag, { on: target.checked })}
            />
            {roles.length > 1 ? (
              <Select
                w={132}
                size="xs"
                aria-label={t("tags.role", { column: label })}
                data={roles.map((role) => ({
                  value: role,
                  label: role === "value" ? type : t(`role.${role}`),
                }))}
                value={tag.role}
                disabled={!tag.on}
                allowDeselect={false}
                onChange={(chosen) => set(tag, { role: roles.find((role) => role === chosen) })}
              />
            ) : (
              <Text size="xs" c="dimmed">
                {isAge && t("tags.ageFrom", { column: column.header })}
                {!isAge && (lastName ? t("role.name") : type)}
              </Text>
            )}
          </Group>
        );
      })}
    </div>
  );
}
