// The frame of a journey's screen: notices, the canvas, and the panel beside it.
import { ActionIcon, Stack, Title } from "@mantine/core";
import { X } from "lucide-react";
import type { ReactNode } from "react";
import { useVocabulary } from "@/conditions/vocabulary";
import { EventPropertiesContext } from "@/features/delivery-form/eventProperties";
import { useCommon } from "@/i18n";
import type { Journey } from "../graph";
import classes from "./Canvas.module.css";

const HEADING_ID = "journey-panel";

/** Moves the keyboard's focus to the panel, once that shows what was just selected. */
export function focusPanel(): void {
  requestAnimationFrame(() => document.getElementById(HEADING_ID)?.focus());
}

interface Props {
  journey: Journey;
  notices: ReactNode;
  children: ReactNode;
}

export function Workspace({ journey, notices, children }: Props) {
  const { f, tables } = useVocabulary();
  const columns = tables.get(journey.start.event?.table ?? "")?.columns ?? [];
  const properties = columns.map((column) => ({ name: column.name, label: f.name(column) }));
  return (
    <div className={classes.workspace}>
      <div className={classes.notices}>{notices}</div>
      <EventPropertiesContext value={properties}>{children}</EventPropertiesContext>
    </div>
  );
}

interface PanelProps {
  icon?: ReactNode;
  title: string;
  actions?: ReactNode;
  onClose?(): void;
  children: ReactNode;
}

export function Panel({ icon, title, actions, onClose, children }: PanelProps) {
  const close = useCommon()("close");
  return (
    <aside className={classes.panel} aria-labelledby={HEADING_ID}>
      <div className={classes.panelHead}>
        {icon}
        <Title
          id={HEADING_ID}
          tabIndex={-1}
          order={2}
          size="h3"
          flex={1}
          lineClamp={1}
          style={{ outline: 0 }}
        >
          {title}
        </Title>
        {actions}
        {onClose && (
          <ActionIcon aria-label={close} title={close} onClick={onClose}>
            <X size={16} />
          </ActionIcon>
        )}
      </div>
      <Stack p={20}>{children}</Stack>
    </aside>
  );
}
