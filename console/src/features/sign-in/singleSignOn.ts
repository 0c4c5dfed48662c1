// The trip to the identity provider, which always ends at `/?sign_in=OUTCOME`.

const OUTCOMES = ["ok", "no_role", "expired", "unavailable", "rejected"] as const;
export type Outcome = (typeof OUTCOMES)[number];

const START = "/auth/oidc/start";
const CHANNEL = "tagma.sign-in";
const RETURN_KEY = "tagma.sign-in.return";
const POPUP_KEY = "tagma.sign-in.popup";
const OUTCOME_KEY = "tagma.sign-in.outcome";

function outcomeOf(text: unknown): Outcome | undefined {
  return OUTCOMES.find((outcome) => outcome === text);
}

function take(key: string): string | null {
  const value = sessionStorage.getItem(key);
  sessionStorage.removeItem(key);
  return value;
}

/** Leaves this page, and returns to its address, which holds the draft. */
export function leaveForProvider(): void {
  sessionStorage.setItem(RETURN_KEY, location.href);
  location.assign(START);
}

/** Keeps this page open, unless the browser blocks the window. */
export function openProvider(): void {
  // The new window starts with a copy of this session storage.
  sessionStorage.setItem(POPUP_KEY, "1");
  const popup = window.open(START, "_blank", "popup,width=520,height=680");
  sessionStorage.removeItem(POPUP_KEY);
  if (!popup) leaveForProvider();
}

/** Calls `listener` when a window of `openProvider` has finished. Returns the function that stops. */
export function onOutcome(listener: (outcome: Outcome | undefined) => void): () => void {
  const channel = new BroadcastChannel(CHANNEL);
  channel.onmessage = ({ data }) => listener(outcomeOf(data));
  return () => channel.close();
}

/** Call it once, on load. If `leaving`, this page only passes the provider's outcome on. */
export function arrive(): { leaving: boolean; outcome?: Outcome } {
  const outcome = outcomeOf(new URLSearchParams(location.search).get("sign_in"));
  if (!outcome) return { leaving: false, outcome: outcomeOf(take(OUTCOME_KEY)) };
  if (take(POPUP_KEY)) {
    new BroadcastChannel(CHANNEL).postMessage(outcome);
    window.close();
  }
  sessionStorage.setItem(OUTCOME_KEY, outcome);
  location.replace(take(RETURN_KEY) ?? "/");
  return { leaving: true };
}
