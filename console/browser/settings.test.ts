// Users with a data scope, tokens, passwords and the audit log.
import { expect, onTestFinished, test } from "vitest";
import { AccessService } from "../src/api/gen/tagma/access/v1/access_service_pb";
import { useT as useConditionsT } from "../src/conditions/texts";
import { useT } from "../src/features/settings/texts";
import { useCommon } from "../src/i18n";
import { api, cliOf, count, HOSTILE, languages, open, PASSWORD, server, unique } from "./harness";

const access = api(AccessService);
const exact = { exact: true };
const find = async (name: string) =>
  (await access.listUsers({})).users.find((user) => user.name === name);

/** A name whose user, if the test leaves one, is deleted. */
function userName(): string {
  const name = unique("user");
  onTestFinished(async () => void ((await find(name)) && (await access.deleteUser({ name }))));
  return name;
}

test.each(languages)("an admin limits a new user to some people (%s)", async (language) => {
  const [t, common] = [useT.in(language), useCommon.in(language)];
  const conditions = useConditionsT.in(language);
  const name = userName();
  const tab = await open({ language, path: "/settings#tab=users" });
  const { page } = tab;
  await page.getByRole("button", { name: t("users.new") }).click();
  const panel = page.getByRole("dialog", { name: t("users.new") });
  const create = panel.getByRole("button", { name: common("create"), exact: true });
  await panel.getByLabel(t("users.name")).fill(name);
  await panel.getByLabel(t("users.password")).fill(PASSWORD);
  await panel.getByLabel(t("permission.export"), exact).uncheck();
  await panel.getByLabel(t("scope.limited")).check();
  // A scope without a condition must not become "all people".
  await create.click();
  expect(await panel.getByRole("alert").textContent()).toBe(t("scope.incomplete"));
  expect(await find(name)).toBeUndefined();

  await panel.getByRole("button", { name: conditions("addCondition") }).click();
  await page.getByPlaceholder(conditions("picker.search")).fill("杭州");
  await page
    .getByRole("option", { name: /^(常驻城市|City) = 杭州/ })
    .first()
    .click();
  expect(await tab.axe()).toEqual([]);
  await create.click();
  await panel.waitFor({ state: "detached" });
  const grant = (await find(name))?.grant;
  expect(grant).toMatchObject({ role: "marketer", permit: [], deny: ["export"] });
  expect(await count(grant?.scope ?? "")).toBe(await count("city = '杭州'"));

  const menu = page.getByRole("button", { name: t("actionsFor", { name }) });
  for (const action of [t("users.disable"), common("delete")]) {
    await menu.click();
    await page.getByRole("menuitem", { name: action }).click();
    await page.getByRole("dialog").getByRole("button", { name: action }).click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    expect((await find(name))?.disabled).toBe(action === common("delete") ? undefined : true);
  }
  await menu.waitFor({ state: "detached" });
});

test("editing a role keeps the scope as it is written, and a hostile scope stays text", async () => {
  const [t, common] = [useT.in("en"), useCommon.in("en")];
  const name = userName();
  const scope = `city   =   '${HOSTILE.replaceAll("'", "''")}'`;
  await access.createUser({ name, password: PASSWORD, grant: { role: "staff", scope } });
  const before = (await find(name))?.grant?.scope;
  const { page } = await open({ language: "en", path: `/settings#tab=users&user=${name}` });
  await page.getByRole("row").filter({ hasText: HOSTILE }).waitFor();
  await page.getByRole("button", { name, exact: true }).click();
  await page.getByRole("combobox", { name: t("role"), exact: true }).click();
  await page.getByRole("option", { name: t("role.marketer") }).click();
  await page.getByRole("button", { name: common("save") }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  expect((await find(name))?.grant).toMatchObject({ role: "marketer", scope: before });
});

test("an admin creates a write key, whose server URL accepts events", async () => {
  const [t, common] = [useT.in("zh"), useCommon.in("zh")];
  const tab = await open({ path: "/settings#tab=tokens" });
  const { page } = tab;
  await page.getByRole("button", { name: t("keys.new") }).click();
  await page.getByRole("dialog").getByLabel(common("name"), exact).fill(unique("my-shop.ios"));
  await page.getByText(t("keys.tables", { source: "my_shop" })).waitFor();
  await page.keyboard.press("Enter");
  const url = (await page.getByText(/\/sa\?token=/).textContent()) ?? "";
  expect(await tab.axe()).toEqual([]);
  const body = new URLSearchParams({ data_list: btoa("[]") });
  expect((await fetch(url, { method: "POST", body })).status).toBe(200);
});

test("a marketer's token is shown once and works until it is revoked", async () => {
  const [t, common] = [useT.in("zh"), useCommon.in("zh")];
  const name = unique("token");
  const tab = await open({ user: "marketer", path: "/settings#tab=tokens" });
  const { page } = tab;
  await page.getByRole("button", { name: t("tokens.new") }).click();
  expect(await page.getByRole("tab").allTextContents()).toEqual([
    t("tab.account"),
    t("tab.tokens"),
  ]);
  await page.getByRole("dialog").getByLabel(common("name"), exact).fill(name);
  await page.keyboard.press("Enter");
  const token = (await page.getByText(/^tagma_\w+$/).textContent()) ?? "";
  expect(await tab.axe()).toEqual([]);
  expect(await cliOf({ ...server, token }, "whoami")).toMatchObject({ actor: "marketer" });
  await page.getByRole("button", { name: t("tokens.done") }).click();

  const row = page.getByRole("row").filter({ hasText: name });
  await row.getByRole("button", { name: t("tokens.revoke") }).click();
  expect(await page.content()).not.toContain(token);
  await page
    .getByRole("dialog")
    .getByRole("button", { name: t("tokens.revoke") })
    .click();
  await row.waitFor({ state: "detached" });
  await expect(cliOf({ ...server, token }, "whoami")).rejects.toThrow("revoked");
});

test("a changed password works, and the auditor finds the change", async () => {
  const t = useT.in("en");
  const name = userName();
  await access.createUser({ name, password: PASSWORD, grant: { role: "staff" } });
  const { page } = await open({ language: "en", user: null, path: "/auth/session" });
  const signIn = (password: string) =>
    page.request.post("/auth/sign-in", { data: { user: name, password } });
  await signIn(PASSWORD);
  await page.goto("/settings");
  const next = `${PASSWORD} staple`;
  await page.getByLabel(t("password.new"), exact).fill(next);
  await page.getByLabel(t("password.repeat")).fill(next);
  for (const [current, expected] of [
    ["not the password", t("password.wrong")],
    [PASSWORD, t("password.changed")],
  ] as const) {
    await page.getByLabel(t("password.current")).fill(current);
    await page.keyboard.press("Enter");
    await page.getByText(expected).waitFor();
  }
  expect([(await signIn(PASSWORD)).status(), (await signIn(next)).status()]).toEqual([401, 200]);

  const audit = await open({ language: "en", user: "auditor", path: "/settings#tab=audit" });
  await audit.page.getByLabel(t("audit.actor"), exact).fill(name);
  await audit.page.getByLabel(t("audit.action"), exact).fill("changepassword");
  const filters = ["--actor", name, "--action", "changepassword"];
  const { records } = await cliOf<{ records: unknown[] }>(server, "audit", "list", ...filters);
  const rows = audit.page.locator("tbody tr");
  expect(records.length).toBeGreaterThan(1);
  await expect.poll(() => rows.count()).toBe(records.length);
  await rows.first().getByRole("button").click();
  await audit.page.getByRole("dialog").getByText("AuthService/ChangePassword").waitFor();
  expect(await audit.axe()).toEqual([]);
  await audit.page.keyboard.press("Escape");

  await audit.page.getByLabel(t("audit.to"), exact).fill("2020-01-01");
  await audit.page.getByText(t("audit.noMatch")).waitFor();
  await audit.page.getByRole("button", { name: t("audit.verify") }).click();
  await audit.page
    .getByRole("dialog")
    .getByText(/intact/)
    .waitFor();
});
