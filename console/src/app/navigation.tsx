// Links, and screen state that lives in the URL.
import { createBrowserHistory, createMemoryHistory, useParams } from "@tanstack/react-router";
import {
  type ComponentProps,
  type MouseEvent,
  useCallback,
  useMemo,
  useState,
  useSyncExternalStore,
} from "react";
import type { People } from "@/api/people";
import { refreshIfOld } from "@/api/readPoint";
import { type FragmentChanges, peopleFragment, readPeople, withFragment } from "./fragment";

export { peopleFragment };

export const history =
  typeof window === "undefined" ? createMemoryHistory() : createBrowserHistory();

export function go(url: string, { replace = false } = {}): void {
  if (url === history.location.href) return;
  if (url.split("#")[0] !== history.location.pathname) refreshIfOld();
  if (replace) history.replace(url);
  else history.push(url);
}

interface LinkProps extends Omit<ComponentProps<"a">, "href"> {
  to: string;
  /** Keeps the colour of the surrounding text. */
  plain?: boolean;
}

export function Link({ to, plain, onClick, className, ...rest }: LinkProps) {
  function follow(event: MouseEvent<HTMLAnchorElement>) {
    onClick?.(event);
    const modified = event.metaKey || event.ctrlKey || event.shiftKey || event.altKey;
    if (event.defaultPrevented || modified || rest.target) return;
    event.preventDefault();
    go(to);
  }
  return (
    <a
      {...rest}
      href={to}
      onClick={follow}
      className={className ?? (plain ? "link-plain" : "link")}
    />
  );
}

export function useParam(name: string): string | undefined {
  const params: Record<string, string | undefined> = useParams({ strict: false });
  return params[name];
}

export function usePathname(): string {
  return useSyncExternalStore(history.subscribe, () => history.location.pathname);
}

let parsed = { hash: "", keys: new URLSearchParams() };

function fragmentValue(key: string): string | undefined {
  const { hash } = history.location;
  if (hash !== parsed.hash) parsed = { hash, keys: new URLSearchParams(hash.replace(/^#/, "")) };
  return parsed.keys.get(key) ?? undefined;
}

export function useFragmentValue(key: string): string | undefined {
  return useSyncExternalStore(history.subscribe, () => fragmentValue(key));
}

/** Changes some keys of the fragment. With `push`, Back undoes the change. */
export function setFragment(changes: FragmentChanges, { push = false } = {}): void {
  go(withFragment(history.location.href, changes), { replace: !push });
}

type Setter<T> = (value: T, options?: { push?: boolean }) => void;

/** A setter that does nothing once its screen is left: a late timer must not edit another URL. */
function useFragmentSetter(key: string, omitted: string | undefined): Setter<string | undefined> {
  const [pathname] = useState(history.location.pathname);
  return useCallback(
    (value, options) => {
      if (history.location.pathname !== pathname) return;
      setFragment({ [key]: value === omitted ? undefined : value }, options);
    },
    [key, omitted, pathname],
  );
}

export function useFragment(key: string, initial = ""): [string, Setter<string | undefined>] {
  return [useFragmentValue(key) ?? initial, useFragmentSetter(key, initial)];
}

/** JSON in the fragment. Anybody can edit a URL, so a value that fails `isValid` is ignored. */
export function useFragmentJson<T>(
  key: string,
  initial: T,
  isValid: (value: unknown) => boolean = () => true,
): [T, Setter<T>] {
  const text = useFragmentValue(key);
  const value = useMemo((): unknown => {
    try {
      return text === undefined ? undefined : JSON.parse(text);
    } catch {
      return undefined;
    }
  }, [text]);
  const setText = useFragmentSetter(key, JSON.stringify(initial));
  const set = useCallback<Setter<T>>(
    (next, options) => setText(JSON.stringify(next), options),
    [setText],
  );
  return [value !== undefined && isValid(value) ? (value as T) : initial, set];
}

function usePeopleAt(exprKey: string, treeKey: string): People | undefined {
  const [expr, tree] = [useFragmentValue(exprKey), useFragmentValue(treeKey)];
  return useMemo(() => readPeople(expr, tree), [expr, tree]);
}

export const usePeopleInUrl = () => usePeopleAt("expr", "tree");

/** Opens the panel that shows these people. */
export function openPeople(people: People, title: string): void {
  const { expr, tree } = peopleFragment(people);
  setFragment({ "panel.expr": expr, "panel.tree": tree, "panel.title": title }, { push: true });
}

export function closePeople(): void {
  setFragment({ "panel.expr": undefined, "panel.tree": undefined, "panel.title": undefined });
}

export function useOpenedPeople(): { people: People; title: string } | undefined {
  const people = usePeopleAt("panel.expr", "panel.tree");
  const title = useFragmentValue("panel.title") ?? "";
  return people && { people, title };
}
