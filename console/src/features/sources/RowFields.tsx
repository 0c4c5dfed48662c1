// Asks what one row is, and which columns identify an order.
import { Group, MultiSelect, Radio, Text } from "@mantine/core";
import classes from "./sources.module.css";
import { useT } from "./texts";

/** An `events` table becomes `keyed` when it gets a key. A `child` is `keyed`, and has a parent. */
export type RowKind = "attributes" | "events" | "child" | "reference";

interface KindProps {
  kinds: readonly RowKind[];
  value: string;
  onChange(kind: RowKind): void;
}

export function RowKindField({ kinds, value, onChange }: KindProps) {
  const t = useT();
  return (
    <Radio.Group
      label={t("rowKind")}
      value={value === "keyed" ? "events" : value}
      onChange={(chosen) => {
        const kind = kinds.find((one) => one === chosen);
        if (kind) onChange(kind);
      }}
    >
      <div className={classes.kinds}>
        {kinds.map((kind) => (
          <Radio.Card key={kind} value={kind} className={classes.kind}>
            <Group component="span" gap="xs" wrap="nowrap" align="flex-start">
              <Radio.Indicator size="xs" mt={2} />
              <span>
                <Text span display="block" fw={600}>
                  {t(`rowKind.${kind}`)}
                </Text>
                <Text span display="block" size="xs">
                  {t(`rowKindHelp.${kind}`)}
                </Text>
              </span>
            </Group>
          </Radio.Card>
        ))}
      </div>
    </Radio.Group>
  );
}

interface KeyProps {
  columns: { value: string; label: string }[];
  value: string[];
  /** The rows are stores, products or lines, which always need a key. */
  isRequired?: boolean;
  /** Without a key, loads compute one. */
  isComputed?: boolean;
  onChange(key: string[]): void;
}

export function KeyField({ columns, value, isRequired, isComputed, onChange }: KeyProps) {
  const t = useT();
  const without = isComputed ? "key.computed" : "key.none";
  return (
    <MultiSelect
      label={t(isRequired ? "key.required" : "key.label")}
      description={t(value.length > 0 || isRequired ? "key.help" : without)}
      placeholder={value.length > 0 ? undefined : t("key.placeholder")}
      data={columns}
      value={value}
      hidePickedOptions
      onChange={onChange}
    />
  );
}
