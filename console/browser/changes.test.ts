// A policy is written, and a tag goes from a draft through approval to retirement.
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { PolicyService } from "../src/api/gen/tagma/catalog/v1/policy_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { useT } from "../src/features/changes/texts";
import { useT as usePolicyT } from "../src/features/policy/texts";
import { useT as useBuilderT } from "../src/features/tag-builder/texts";
import { useT as useTagsT } from "../src/features/tags/texts";
import { useCommon } from "../src/i18n";
import { api, HOSTILE, languages, open, type Tab, unique } from "./harness";
import { saveTag, storedTag, temporaryName } from "./harness/tags";

const button = ({ page }: Tab, name: string) => page.getByRole("button", { name, exact: true });
const field = ({ page }: Tab, label: string) =>
  page.getByLabel(label, { exact: true }).and(page.locator("input, textarea")).last();
const confirm = ({ page }: Tab, name: string) =>
  page.getByRole("dialog").getByRole("button", { name, exact: true }).click();

async function inspect(tab: Tab, name: string) {
  expect(await tab.axe(), name).toEqual([]);
  const directory = process.env.TAGMA_SCREENSHOTS;
  if (directory) await tab.page.screenshot({ path: `${directory}/${name}.png` });
}

test.each(languages)("a governed tag changes only with approval (%s)", async (language) => {
  const [t, p, b, common] = [
    useT.in(language),
    usePolicyT.in(language),
    useBuilderT.in(language),
    useCommon.in(language),
  ];
  const [original, name, folder] = [temporaryName(), temporaryName(), unique("folder")];
  await saveTag(original, {
    kind: "bool",
    display: { [language]: original },
    rules: [{ when: "recency <= 90", value: "true" }],
  });
  const text = (await api(PolicyService).getPolicy({})).json || "policy: company";
  onTestFinished(async () => void (await api(CatalogService).apply({ files: [{ text }] })));

  const admin = await open({ language, path: paths.policy() });
  await button(admin, p("add")).click();
  await field(admin, p("rule.name")).fill("governed");
  await field(admin, p("category")).fill(folder);
  await field(admin, p("pattern")).fill("tag_.+");
  await field(admin, p("approval")).check();
  await inspect(admin, `policy-rules.${language}`);
  await button(admin, p("review")).click();
  await confirm(admin, common("apply"));
  await admin.page.getByText(p("saved")).waitFor();

  const author = await open({
    language,
    user: "marketer",
    path: withFragment(paths.tagBuilder(), { copy: original }),
  });
  async function requestAndApprove() {
    const before = await storedTag(name);
    await field(author, t("reason")).fill(HOSTILE);
    await inspect(author, `request-approval.${language}`);
    await button(author, t("action.submit")).click();
    await button(author, t("action.withdraw")).waitFor();
    expect(await button(author, t("action.approve")).count()).toBe(0);
    expect(await storedTag(name)).toEqual(before);
    await admin.visit(paths.changes());
    await admin.page.getByRole("link", { name: HOSTILE }).first().click();
    await button(admin, t("action.approve")).waitFor();
    await inspect(admin, `review-${before ? (before.status ?? "published") : "new"}.${language}`);
    await button(admin, t("action.approve")).click();
    await admin.page.getByText(t("state.published"), { exact: true }).waitFor();
  }
  await field(author, useTagsT.in(language)("folder")).fill(folder);
  await field(author, b("identifier")).fill("badly_named");
  await button(author, b("publish")).click();
  await author.page
    .getByRole("alert")
    .filter({ hasText: /governed.*tag_/ })
    .waitFor();
  await field(author, b("identifier")).fill(name);
  await button(author, t("action.draft")).click();
  await button(author, common("edit")).click();
  await button(author, b("publish")).click();
  await requestAndApprove();
  expect((await storedTag(name))?.category).toBe(folder);

  for (const step of ["deprecate", "retire"] as const) {
    await author.page.goto(paths.tag(name));
    await button(author, t(step)).waitFor();
    await inspect(author, `tag-life-cycle.${language}`);
    await button(author, t(step)).click();
    await confirm(author, t(step));
    await requestAndApprove();
  }
  expect(await storedTag(name)).toBeUndefined();
  await admin.visit(paths.policy("deprecated"));
  await admin.page.getByRole("row", { name }).getByText(t("state.retired")).waitFor();
  await inspect(admin, `retired-tags.${language}`);
});
