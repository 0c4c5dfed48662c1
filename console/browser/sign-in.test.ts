// Signing in by password and by single sign-on, and again over a draft.
import type { Locator, Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { AccessService } from "../src/api/gen/tagma/access/v1/access_service_pb";
import { useT as useAppT } from "../src/app/texts";
import { useT as useSettingsT } from "../src/features/settings/texts";
import { type T, useT } from "../src/features/sign-in/texts";
import { useCommon } from "../src/i18n";
import { api, languages, open, PASSWORD, startServer, unique } from "./harness";
import { startProvider } from "./harness/provider";

async function signIn(form: Page | Locator, t: T, user: string, password = PASSWORD) {
  await form.getByLabel(t("user"), { exact: true }).fill(user);
  await form.getByLabel(t("password"), { exact: true }).fill(password);
  await form.getByLabel(t("password"), { exact: true }).press("Enter");
}

async function newUser(): Promise<string> {
  const name = unique("user");
  await api(AccessService).createUser({ name, password: PASSWORD, grant: { role: "marketer" } });
  onTestFinished(async () => void (await api(AccessService).deleteUser({ name })));
  return name;
}

test.each(languages)("a user signs in to the page of a link, and out (%s)", async (language) => {
  const [t, settings] = [useT.in(language), useSettingsT.in(language)];
  const user = await newUser();
  const tab = await open({ language, user: null, path: "/settings#tab=tokens" });
  const { page } = tab;
  await signIn(page, t, user, "not the password");
  expect(await page.getByRole("alert").textContent()).toBe(t("error.wrong"));
  expect(await tab.axe()).toEqual([]);

  await signIn(page, t, user);
  await page.getByText(settings("tokens.empty"), { exact: true }).waitFor();
  expect(await tab.clicks()).toBe(0);
  expect(await page.evaluate(() => document.cookie)).not.toContain("session");

  await page.getByRole("button", { name: user }).click();
  await page.getByRole("menuitem", { name: useAppT.in(language)("signOut") }).click();
  await page.getByRole("heading", { name: t("title") }).waitFor();
  expect((await api(AccessService).listTokens({ user, all: true })).tokens).toMatchObject([
    { kind: "session", state: "revoked" },
  ]);
});

test.each([
  ["the same user finishes the change", true],
  ["another user starts afresh", false],
])("after a session has ended over a draft, %s", async (_, isSame) => {
  const [t, settings, common] = [useT.in("en"), useSettingsT.in("en"), useCommon.in("en")];
  const [user, other] = [await newUser(), await newUser()];
  const tab = await open({ language: "en", user: null, path: "/settings#tab=tokens" });
  const { page } = tab;
  await signIn(page, t, user);
  await page.getByRole("button", { name: settings("tokens.new") }).click();
  const draft = page.getByRole("dialog", { name: settings("tokens.new") });
  await draft.getByLabel(common("name"), { exact: true }).fill("laptop");
  await tab.settled();

  const [session] = (await api(AccessService).listTokens({ user, all: true })).tokens;
  await api(AccessService).revokeToken({ id: session?.id });
  await draft.getByRole("button", { name: common("create") }).click();
  const again = page.getByRole("dialog", { name: t("again.title") });
  expect(await again.getByLabel(t("user")).inputValue()).toBe(user);
  await again.getByLabel(t("password")).press("Escape");
  expect(await draft.getByLabel(common("name"), { exact: true }).inputValue()).toBe("laptop");

  await signIn(again, t, isSame ? user : other);
  if (isSame) await page.getByText(settings("tokens.secretNote")).waitFor();
  else await page.getByRole("button", { name: other }).waitFor();
  const names = async (user: string) =>
    (await api(AccessService).listTokens({ user })).tokens.map((token) => token.name);
  expect([await names(user), await names(other)]).toEqual([isSame ? ["laptop"] : [], []]);
});

test("single sign-on returns to the link, renews silently, and asks again in a window", async () => {
  const [t, settings] = [useT.in("zh"), useSettingsT.in("zh")];
  const provider = await startProvider();
  onTestFinished(provider.stop);
  const server = await startServer({ auth: true, flags: ["--shards=1", ...provider.flags] });
  onTestFinished(server.stop);
  const tab = await open({ server, user: null, path: "/settings#kept=1" });
  const { page } = tab;
  const start = page.getByRole("button", { name: t("provider") });
  await start.click();
  await page.getByRole("link", { name: "guest" }).click();
  expect(await page.getByRole("alert").textContent()).toBe(t("outcome.no_role"));
  await start.click();
  await page.getByRole("link", { name: "member" }).click();
  await page.getByRole("heading", { name: settings("account.title") }).waitFor();
  expect(page.url()).toBe(`${server.url}/settings#kept=1`);
  await tab.settled();

  const hasSession = async () =>
    (await page.context().cookies()).some(({ name }) => name.endsWith("_session"));
  await page.context().clearCookies({ name: /_session$/ });
  await tab.visit("/tags");
  await expect.poll(hasSession).toBe(true);
  expect(await page.getByRole("dialog").count()).toBe(0);

  await page.context().clearCookies();
  await page.evaluate(() => history.pushState(null, "", "/audiences"));
  const [popup] = await Promise.all([page.waitForEvent("popup"), start.click()]);
  const closed = popup.waitForEvent("close");
  await popup.getByRole("link", { name: "member" }).click({ noWaitAfter: true });
  await closed;
  await page.getByRole("dialog").waitFor({ state: "detached" });
  expect(await hasSession()).toBe(true);
  expect(page.url()).toBe(`${server.url}/audiences`);
});
