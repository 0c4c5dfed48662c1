// What a browser test needs: a tab on the shared demo, and the CLI and API to compare it with.
import type { DescService } from "@bufbuild/protobuf";
import type { Browser } from "playwright-core";
import { afterAll, expect, inject, onTestFinished } from "vitest";
import { SegmentService } from "../../src/api/gen/tagma/segment/v1/segment_service_pb";
import { clientOf, cliOf } from "./clients";
import type { Server } from "./server";
import { launchBrowser, openTab, type Tab, type TabOptions } from "./tab";

export { clientOf, cliOf } from "./clients";
export { PASSWORD, type Server, startServer } from "./server";
export type { Tab, User } from "./tab";

export const languages = ["zh", "en"] as const;
export const server = inject("server");
/** The row scope of the user `scoped`: the customers of one store. */
export const scope = inject("scope");

/** Must be shown exactly like this wherever it appears. */
export const HOSTILE = `=1+1<img src=x onerror=alert(1)>"'<script>alert(2)</script>`;

let browser: Promise<Browser> | undefined;
afterAll(async () => await (await browser)?.close());

/** Opens the console. When the test ends, the tab closes, and any console error fails the test. */
export async function open(options: TabOptions & { server?: Server } = {}): Promise<Tab> {
  browser ??= launchBrowser();
  const tab = await openTab(await browser, options.server ?? server, options);
  onTestFinished(async () => {
    const errors = [...tab.errors];
    await tab.close();
    expect(errors, "errors in the browser").toEqual([]);
  });
  return tab;
}

/** Runs a `tagma` command as an admin, and returns its JSON output. */
export const cli = <T = Record<string, unknown>>(...args: string[]) => cliOf<T>(server, ...args);

/** The number of people that `tagma count` reports. */
export const count = async (expr: string) => (await cli<{ count: number }>("count", expr)).count;

/** An admin's API client, to prepare or remove what a test needs. */
export const api = <S extends DescService>(service: S) => clientOf(server, service);

/** A name that no other test or run uses. */
export const unique = (stem: string) => `${stem}_${Math.random().toString(36).slice(2, 8)}`;

/** The first member of an audience. */
export async function oneidIn(expr: string): Promise<string> {
  const request = { expression: { case: "expr", value: expr }, asText: true, limit: 1n } as const;
  for await (const { rows } of api(SegmentService).members(request)) {
    const oneid = rows[0]?.cells[0]?.text;
    if (oneid) return oneid;
  }
  throw new Error(`nobody is in ${expr}`);
}
