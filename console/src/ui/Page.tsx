// A screen's header and body.
import { Group, Text, Title } from "@mantine/core";
import { ChevronRight } from "lucide-react";
import { type ReactNode, useEffect } from "react";
import { Link } from "@/app/navigation";
import { ReadPointButton } from "./ReadPointButton";
import classes from "./ui.module.css";

interface Props {
  title: string;
  description?: ReactNode;
  parent?: { label: string; to: string };
  badges?: ReactNode;
  actions?: ReactNode;
  tabs?: ReactNode;
  /** The body is an unpadded flex column, for screens with their own scrolling panes. */
  fill?: boolean;
  /** False for a screen that shows no data about people. */
  readPoint?: boolean;
  children?: ReactNode;
}

export function Page({
  title,
  description,
  parent,
  badges,
  actions,
  tabs,
  fill,
  readPoint = true,
  children,
}: Props) {
  useEffect(() => {
    document.title = title === "Tagma" ? title : `${title} · Tagma`;
  }, [title]);
  return (
    <>
      <div className={classes.header}>
        <div className={classes.titleRow}>
          <div className={classes.titles}>
            {parent && (
              <>
                <Link to={parent.to} className={classes.parent}>
                  {parent.label}
                </Link>
                <ChevronRight size={14} color="var(--text-dimmed)" />
              </>
            )}
            <Title order={1} size="h2" className={classes.title} title={title}>
              {title}
            </Title>
            {badges}
          </div>
          {readPoint && <ReadPointButton />}
          {actions && <Group gap="xs">{actions}</Group>}
        </div>
        {description && (
          <Text component="div" c="dimmed" mt={-8} mb="sm">
            {description}
          </Text>
        )}
        {tabs}
      </div>
      <div className={classes.body} data-fill={fill || undefined} tabIndex={fill ? undefined : 0}>
        {children}
      </div>
    </>
  );
}
