// The main navigation, with search and the user's menu.
import { Menu, Text, UnstyledButton } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import {
  BookOpen,
  ChartLine,
  ChevronRight,
  CircleUserRound,
  Database,
  LogOut,
  Megaphone,
  Search,
  SlidersHorizontal,
} from "lucide-react";
import { useState } from "react";
import { useSession } from "@/api/session";
import { signOut } from "@/features/sign-in";
import { fetchState } from "@/features/sign-in/server";
import { useCommon, useLanguage } from "@/i18n";
import { Logo } from "@/ui/Logo";
import { notifyError } from "@/ui/notify";
import { type Destination, isCurrent, useDestinations } from "./destinations";
import classes from "./Frame.module.css";
import { guideOf } from "./guides";
import { Link, usePathname } from "./navigation";
import { PreferenceButtons, ViewButton } from "./Preferences";
import { paths } from "./paths";
import { useT } from "./texts";

const GROUPS = [
  { group: "analysis", Icon: ChartLine },
  { group: "engagement", Icon: Megaphone },
  { group: "data", Icon: Database },
  { group: "system", Icon: SlidersHorizontal },
] as const;

function Entry({ entry, nested }: { entry: Destination; nested?: boolean }) {
  const [t, pathname] = [useT(), usePathname()];
  return (
    <Link
      to={paths[entry.id]()}
      className={classes.item}
      data-nested={nested}
      aria-current={isCurrent(entry, pathname) ? "page" : undefined}
    >
      {!nested && <entry.icon size={16} />}
      {t(entry.id)}
    </Link>
  );
}

/** One group is open: that of the current screen, until the user opens another. */
function Entries() {
  const [t, pathname, destinations] = [useT(), usePathname(), useDestinations()];
  const current = destinations.find((entry) => isCurrent(entry, pathname))?.group;
  const [opened, setOpened] = useState({ pathname, group: current });
  if (opened.pathname !== pathname) setOpened({ pathname, group: current });
  const entriesOf = (group: Destination["group"]) =>
    destinations.filter((entry) => entry.group === group);
  return (
    <>
      {entriesOf(undefined).map((entry) => (
        <Entry key={entry.id} entry={entry} />
      ))}
      {GROUPS.map(({ group, Icon }) => {
        const entries = entriesOf(group);
        if (entries.length < 2) return entries[0] && <Entry key={group} entry={entries[0]} />;
        const isOpen = opened.group === group;
        return (
          <div key={group}>
            <UnstyledButton
              className={classes.item}
              aria-expanded={isOpen}
              onClick={() => setOpened({ pathname, group: isOpen ? undefined : group })}
            >
              <Icon size={16} />
              {t(group)}
              <ChevronRight size={14} className={classes.chevron} />
            </UnstyledButton>
            {isOpen && entries.map((entry) => <Entry key={entry.id} entry={entry} nested />)}
          </div>
        );
      })}
    </>
  );
}

function GuideLink() {
  const t = useT();
  const guide = guideOf(usePathname(), useLanguage());
  const site = useQuery({ queryKey: ["sign-in"], queryFn: fetchState }).data?.manualUrl;
  if (!site) return null;
  return (
    <a href={`${site}/${guide}`} target="_blank" rel="noreferrer" className={classes.item}>
      <BookOpen size={16} />
      {t("guide")}
    </a>
  );
}

function Account() {
  const t = useT();
  const { actor, scope } = useSession();
  return (
    <Menu position="top-start" width={200}>
      <Menu.Target>
        <UnstyledButton className={classes.item} aria-label={`${t("account")}: ${actor}`}>
          <CircleUserRound size={16} />
          <Text span truncate>
            {actor}
          </Text>
        </UnstyledButton>
      </Menu.Target>
      <Menu.Dropdown>
        {scope && <Menu.Label>{t("scoped")}</Menu.Label>}
        <Menu.Item leftSection={<LogOut size={16} />} onClick={() => signOut().catch(notifyError)}>
          {t("signOut")}
        </Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}

export function Sidebar({ onSearch }: { onSearch(): void }) {
  const [t, common] = [useT(), useCommon()];
  const { authenticated } = useSession();
  return (
    <nav className={classes.sidebar} aria-label={t("navigation")}>
      <div className={classes.brand}>
        <Logo />
      </div>
      <UnstyledButton className={classes.search} onClick={onSearch}>
        <Search size={16} />
        {common("search")}
        <kbd>{/Mac|iPad/.test(navigator.userAgent) ? "⌘K" : "Ctrl K"}</kbd>
      </UnstyledButton>
      <Entries />
      <div className={classes.spacer} />
      <GuideLink />
      <div className={classes.footer}>
        {authenticated && (
          <div className={classes.account}>
            <Account />
          </div>
        )}
        <PreferenceButtons>
          <ViewButton />
        </PreferenceButtons>
      </div>
    </nav>
  );
}
