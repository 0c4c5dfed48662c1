// The tabs in a page's header.
import { Tabs } from "@mantine/core";
import type { ReactNode } from "react";
import classes from "./ui.module.css";

interface Props<V extends string> {
  value: string;
  onChange(value: V): void;
  tabs: readonly { value: V; label: ReactNode }[];
}

export function PageTabs<V extends string>({ value, onChange, tabs }: Props<V>) {
  return (
    <Tabs
      value={value}
      onChange={(next) => onChange(next as V)}
      classNames={{ root: classes.tabs, list: classes.tabList, tab: classes.tab }}
    >
      <Tabs.List>
        {tabs.map((tab) => (
          // The page's body is the panel, and has no ID to refer to.
          <Tabs.Tab
            key={tab.value}
            value={tab.value}
            renderRoot={(props) => <button {...props} aria-controls={undefined} />}
          >
            {tab.label}
          </Tabs.Tab>
        ))}
      </Tabs.List>
    </Tabs>
  );
}
