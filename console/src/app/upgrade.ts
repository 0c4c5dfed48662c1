// After a server upgrade, the files of the previous console are gone: load the new one.

const RELOADED_AT = "tagma.reloadedAt";
const MIN_INTERVAL_MS = 30_000;

/** Reloads the page, but only if the server responds: offline, a reload would lose the screen. */
export async function reloadAfterUpgrade(): Promise<void> {
  if (Date.now() - Number(sessionStorage.getItem(RELOADED_AT)) < MIN_INTERVAL_MS) return;
  const response = await fetch("/", { cache: "no-store" }).catch(() => undefined);
  if (!response?.ok) return;
  sessionStorage.setItem(RELOADED_AT, String(Date.now()));
  location.reload();
}
