// One browser tab on the console, which counts clicks and collects whatever goes wrong.
import { execFileSync } from "node:child_process";
import axe from "axe-core";
import { type Browser, chromium, type Page, type Request } from "playwright-core";
import { PASSWORD, type Server } from "./server";

export type User = "admin" | "engineer" | "marketer" | "staff" | "auditor" | "scoped";

export interface TabOptions {
  path?: string;
  language?: "zh" | "en";
  theme?: "light" | "dark";
  /** `null`: not signed in. */
  user?: User | null;
  /** The browser's IANA time zone. Default: that of this machine. */
  timezoneId?: string;
  viewport?: { width: number; height: number };
  userAgent?: string;
  /** Default: the advanced view. `false`: the view that the user's role starts with. */
  advanced?: boolean;
}

export type Tab = Awaited<ReturnType<typeof openTab>>;

const TIMEOUT_MS = 180_000;
/** Chromium logs every response with an error status. Screens handle those of client errors. */
const REJECTED_CALL = /^Failed to load resource: the server responded with a status of 4\d\d/;

export function launchBrowser(): Promise<Browser> {
  const name = process.env.TAGMA_CHROMIUM ?? "chromium";
  const executablePath = execFileSync("which", [name], { encoding: "utf8" }).trim();
  return chromium.launch({ executablePath, args: ["--disable-gpu", "--font-render-hinting=none"] });
}

function watchErrors(page: Page): string[] {
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(error.stack ?? error.message));
  page.on("dialog", (dialog) => {
    if (dialog.type() === "alert") errors.push(`a script ran alert(${dialog.message()})`);
    void (dialog.type() === "beforeunload" ? dialog.accept() : dialog.dismiss());
  });
  page.on("console", (message) => {
    const { url } = message.location();
    const rejected = REJECTED_CALL.test(message.text()) && /\/(api|auth|download)\//.test(url);
    if (message.type() === "error" && !rejected) errors.push(`${message.text()} (${url})`);
  });
  return errors;
}

/** Returns a function that resolves when nothing is loading or animating. */
function watchLoading(page: Page): () => Promise<void> {
  const open = new Set<Request>();
  let started = 0;
  page.on("request", (request) => {
    started += 1;
    open.add(request);
  });
  page.on("requestfinished", (request) => open.delete(request));
  page.on("requestfailed", (request) => open.delete(request));
  page.on("domcontentloaded", () => open.clear());
  const isStill = () =>
    Boolean(document.querySelector("h1")) &&
    !document.querySelector('[aria-busy="true"]') &&
    document
      .getAnimations()
      .every(
        (each) => each.playState !== "running" || each.effect?.getTiming().iterations === Infinity,
      );
  const twoFrames = () =>
    new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  return async () => {
    for (const deadline = Date.now() + TIMEOUT_MS; Date.now() < deadline;) {
      await page.waitForFunction(isStill, undefined, { polling: 100 });
      await Promise.all([...open].map((request) => request.response().catch(() => null)));
      const before = started;
      await page.evaluate(twoFrames);
      if (open.size === 0 && started === before && (await page.evaluate(isStill))) return;
    }
    throw new Error(`still loading: ${[...open].map((request) => request.url())}`);
  };
}

/** Serious and critical findings of axe, one line each. */
async function accessibility(page: Page): Promise<string[]> {
  await page.evaluate(axe.source);
  const { violations } = await page.evaluate(() =>
    (window as unknown as { axe: typeof axe }).axe.run({
      runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"],
      resultTypes: ["violations"],
    }),
  );
  return violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .flatMap(({ id, nodes }) =>
      nodes.map((node) => `${id}: ${node.html.slice(0, 200)}: ${node.failureSummary}`),
    );
}

export async function openTab(browser: Browser, server: Server, options: TabOptions = {}) {
  const { path = "/", language = "zh", theme = "light", user = "admin" } = options;
  const context = await browser.newContext({
    baseURL: server.url,
    locale: language === "zh" ? "zh-CN" : "en-US",
    timezoneId: options.timezoneId,
    colorScheme: theme,
    userAgent: options.userAgent,
    reducedMotion: "reduce",
    viewport: options.viewport ?? { width: 1440, height: 900 },
  });
  context.setDefaultTimeout(TIMEOUT_MS);
  if (user && server.token) {
    const response = await context.request.post("/auth/sign-in", {
      data: { user, password: PASSWORD },
    });
    if (!response.ok()) throw new Error(`${user} cannot sign in: ${await response.text()}`);
  }
  const page = await context.newPage();
  const errors = watchErrors(page);
  const settled = watchLoading(page);
  // A press of the mouse button is a click, and so is a drag. Typing is free.
  await page.addInitScript(() => {
    const count = () =>
      sessionStorage.setItem("clicks", String(Number(sessionStorage.getItem("clicks")) + 1));
    window.addEventListener("pointerdown", count, { capture: true });
  });
  if (options.advanced ?? true) {
    await page.addInitScript(
      (actor) => {
        if (location.protocol === "http:") localStorage[`tagma.advanced.${actor}`] ??= "true";
      },
      (server.token && user) || "",
    );
  }
  await page.goto(path);
  return {
    page,
    /** Console errors, exceptions and alerts so far. A test that provokes some must remove them. */
    errors,
    settled,
    clicks: () => page.evaluate(() => Number(sessionStorage.getItem("clicks"))),
    async axe(): Promise<string[]> {
      await settled();
      return await accessibility(page);
    },
    /** Goes to another screen as a link does, without loading the console again. */
    async visit(to: string): Promise<void> {
      await page.evaluate((url) => history.pushState(null, "", url), to);
      await settled();
    },
    close: () => context.close(),
  };
}
