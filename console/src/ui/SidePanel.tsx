// Details beside the screen that they belong to.
import { Drawer } from "@mantine/core";
import type { ReactNode } from "react";
import classes from "./ui.module.css";
import { useFocusRestore } from "./useFocusRestore";

interface Props {
  opened: boolean;
  onClose(): void;
  title: ReactNode;
  width?: number | string;
  footer?: ReactNode;
  children?: ReactNode;
}

/** Every open dialog receives Escape, but only the one on top should close. */
const isCovered = () => document.querySelector(".mantine-Modal-content") !== null;

export function SidePanel({ opened, onClose, title, width = 560, footer, children }: Props) {
  useFocusRestore(opened);
  return (
    <Drawer
      opened={opened}
      onClose={() => isCovered() || onClose()}
      title={title}
      position="right"
      size={width}
      classNames={{ content: classes.panel, header: classes.panelHeader, body: classes.panelFrame }}
    >
      <div className={classes.panelBody}>{children}</div>
      {footer && <div className={classes.panelFooter}>{footer}</div>}
    </Drawer>
  );
}
