// The main figures of a model's report in one row.
import { Text } from "@mantine/core";
import classes from "../tag-detail/Detail.module.css";

export interface Figure {
  label: string;
  value: string;
  note?: string;
}

export function Figures({ items }: { items: readonly (Figure | undefined)[] }) {
  return (
    <dl className={classes.figures}>
      {items.map(
        (item) =>
          item && (
            <div key={item.label}>
              <dt>{item.label}</dt>
              <dd>
                <span>{item.value}</span>
                <Text size="xs" c="dimmed">
                  {item.note}
                </Text>
              </dd>
            </div>
          ),
      )}
    </dl>
  );
}
