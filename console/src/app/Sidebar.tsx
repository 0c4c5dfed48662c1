// The main navigation, with search and the user's menu.
import { Menu, Text, UnstyledButton } from "@mantine/core";
import { CircleUserRound, LogOut, Search } from "lucide-react";
import { useSession } from "@/api/session";
import { signOut } from "@/features/sign-in";
import { useCommon } from "@/i18n";
import { Logo } from "@/ui/Logo";
import { notifyError } from "@/ui/notify";
import { type Destination, isCurrent, useDestinations } from "./destinations";
import classes from "./Frame.module.css";
import { Link, usePathname } from "./navigation";
import { PreferenceButtons } from "./Preferences";
import { paths } from "./paths";
import { useT } from "./texts";

function Entries({ group }: { group?: Destination["group"] }) {
  const [t, pathname] = [useT(), usePathname()];
  const entries = useDestinations().filter((entry) => entry.group === group);
  if (entries.length === 0) return null;
  return (
    <>
      {group && group !== "system" && <div className={classes.heading}>{t(group)}</div>}
      {entries.map((entry) => (
        <Link
          key={entry.id}
          to={paths[entry.id]()}
          className={classes.item}
          aria-current={isCurrent(entry, pathname) ? "page" : undefined}
        >
          <entry.icon size={16} />
          {t(entry.id)}
        </Link>
      ))}
    </>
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
      <Entries group="analysis" />
      <Entries group="engagement" />
      <Entries group="data" />
      <div className={classes.spacer} />
      <Entries group="system" />
      <div className={classes.footer}>
        {authenticated && (
          <div className={classes.account}>
            <Account />
          </div>
        )}
        <PreferenceButtons />
      </div>
    </nav>
  );
}
