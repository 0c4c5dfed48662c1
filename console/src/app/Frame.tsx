// The frame around every screen: sidebar, search and the people panel.
import { Burger } from "@mantine/core";
import { useHotkeys } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { CatchBoundary, Outlet } from "@tanstack/react-router";
import { lazy, Suspense, useEffect, useRef, useState } from "react";
import { fetchState } from "@/features/sign-in/server";
import { Logo } from "@/ui/Logo";
import classes from "./Frame.module.css";
import { closePeople, useOpenedPeople, usePathname } from "./navigation";
import { paths } from "./paths";
import { Sidebar } from "./Sidebar";
import { useT } from "./texts";

const Search = lazy(() => import("./Search"));
const PeoplePanel = lazy(() => import("@/features/people-panel/PeoplePanel"));
const DemoProgress = lazy(() => import("@/features/demo/DemoProgress"));

function InstallingDemo() {
  const steps = useQuery({ queryKey: ["sign-in"], queryFn: fetchState }).data?.demoSteps;
  if (!steps) return null;
  return (
    <CatchBoundary getResetKey={() => "demo"} errorComponent={() => null}>
      <Suspense>
        <DemoProgress initial={steps} />
      </Suspense>
    </CatchBoundary>
  );
}

function OpenedPeople() {
  const opened = useOpenedPeople();
  if (!opened) return null;
  // If the panel's code cannot be loaded, the screen behind it stays as it is.
  return (
    <CatchBoundary getResetKey={() => opened.title} errorComponent={() => null}>
      <Suspense>
        <PeoplePanel {...opened} onClose={closePeople} />
      </Suspense>
    </CatchBoundary>
  );
}

export function Frame() {
  const t = useT();
  const pathname = usePathname();
  const main = useRef<HTMLElement>(null);
  const [searching, setSearching] = useState(false);
  // On a phone, the sidebar is a menu. It is open only on the screen where it was opened.
  const [menuPath, setMenuPath] = useState<string>();
  const menuOpen = menuPath === pathname;
  useHotkeys([["mod+K", () => setSearching(true)]], [], true);

  // Like a page load, a new screen moves the keyboard focus, unless the screen has taken it.
  const shownPath = useRef(pathname);
  useEffect(() => {
    if (shownPath.current === pathname) return;
    shownPath.current = pathname;
    setMenuPath(undefined);
    main.current?.focus();
  }, [pathname]);

  // WeCom draws its own frame around this page.
  if (pathname === paths.wecom()) return <Outlet />;
  return (
    <div className={classes.frame} data-menu={menuOpen || undefined}>
      <button type="button" className={classes.skip} onClick={() => main.current?.focus()}>
        {t("skip")}
      </button>
      <header className={classes.top}>
        <Burger
          size="sm"
          w={44}
          h={44}
          p={13}
          mx={-8}
          opened={menuOpen}
          aria-label={t("menu")}
          onClick={() => setMenuPath(menuOpen ? undefined : pathname)}
        />
        <Logo />
      </header>
      <Sidebar onSearch={() => setSearching(true)} />
      <main ref={main} tabIndex={-1} className={classes.main}>
        <InstallingDemo />
        <Outlet />
      </main>
      <OpenedPeople />
      <CatchBoundary getResetKey={() => String(searching)} errorComponent={() => null}>
        <Suspense>{searching && <Search onClose={() => setSearching(false)} />}</Suspense>
      </CatchBoundary>
    </div>
  );
}
