// The server's /auth endpoints. The token stays in a cookie that scripts cannot read.
import { plainRequest } from "@/api/transport";

export interface SignInState {
  authentication: boolean;
  oidc: boolean;
  signedIn: boolean;
  /** Empty if nobody is signed in, or if the cluster cannot tell at the moment. */
  actor: string;
  /** The manual's site, if the operator has named one. */
  manualUrl?: string;
  /** What `tagma up --demo` adds in the background since the server started, in order. */
  demoSteps?: DemoStep[];
}

export interface DemoStep {
  name: "campaigns" | "dashboards" | "history" | "models" | "change";
  state: "waiting" | "running" | "done" | "skipped" | "failed";
  /** Why it was skipped or has failed. */
  error?: string;
}

async function post(path: string, body: object = {}): Promise<{ signedIn: boolean }> {
  const headers = { "content-type": "application/json" };
  const init = { method: "POST", headers, body: JSON.stringify(body) };
  return await (await plainRequest(`/auth/${path}`, init)).json();
}

export async function readState(): Promise<SignInState> {
  return await (await plainRequest("/auth/session")).json();
}

async function readAndRenew(): Promise<SignInState> {
  const state = await readState();
  if (state.signedIn || !state.oidc) return state;
  // Passwords must keep working while the provider is unreachable.
  const renewal = await post("refresh").catch(() => undefined);
  return renewal?.signedIn ? await readState() : state;
}

/** The state after an expired single sign-on has been renewed, if the provider allows that. */
export function fetchState(): Promise<SignInState> {
  // A refresh token may work only once, so tabs take turns. Plain HTTP has no locks.
  return navigator.locks?.request("tagma.sign-in", readAndRenew) ?? readAndRenew();
}

export async function signIn(user: string, password: string): Promise<void> {
  await post("sign-in", { user, password });
}

/** Reloads, so that nothing of this user stays in memory or in the address. */
export async function signOut(): Promise<void> {
  await post("sign-out");
  history.replaceState(null, "", "/");
  location.reload();
}
