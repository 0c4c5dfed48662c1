// Says that there is nothing to show, and offers the next step.
import { Box, Text } from "@mantine/core";
import type { LucideIcon } from "lucide-react";
import type { ReactNode } from "react";
import classes from "./ui.module.css";

interface Props {
  icon?: LucideIcon;
  title: ReactNode;
  description?: ReactNode;
  action?: ReactNode;
}

export function Empty({ icon: Icon, title, description, action }: Props) {
  return (
    <div className={classes.empty}>
      {Icon && (
        <div className={classes.emptyIcon}>
          <Icon size={20} />
        </div>
      )}
      <Text component="div" fw={600}>
        {title}
      </Text>
      {description && (
        <Text component="div" c="dimmed">
          {description}
        </Text>
      )}
      {action && <Box mt="sm">{action}</Box>}
    </div>
  );
}
