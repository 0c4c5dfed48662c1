// A card with a heading.
import { Box, Group, Text, Title } from "@mantine/core";
import type { ReactNode } from "react";
import classes from "./ui.module.css";

interface Props {
  title?: ReactNode;
  description?: ReactNode;
  actions?: ReactNode;
  /** No padding, for a table. */
  flush?: boolean;
  children?: ReactNode;
}

export function Section({ title, description, actions, flush, children }: Props) {
  return (
    <section className={classes.section}>
      {(title || actions) && (
        <div className={classes.sectionHeader}>
          <Box flex="1 1 120px" miw={0} py={4}>
            {title && (
              <Title order={2} size="h3">
                {title}
              </Title>
            )}
            {description && (
              <Text component="div" size="xs" c="dimmed">
                {description}
              </Text>
            )}
          </Box>
          {actions && <Group gap="xs">{actions}</Group>}
        </div>
      )}
      <div className={classes.sectionBody} data-flush={flush || undefined}>
        {children}
      </div>
    </section>
  );
}
