// The server, the API's documentation and the Chinese texts know the same message IDs.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { diagnostics } from "../src/i18n/diagnostics";

const translated = Object.keys(diagnostics).sort();

function rustSources(): string {
  const read = (root: string) =>
    readdirSync(root, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".rs"))
      .map((name) => readFileSync(join(root, name), "utf8"));
  return ["../crates/core/src", "../coordinator/src"].flatMap(read).join("\n");
}

test("every message ID of the server has a Chinese text, and no text is left over", () => {
  const sources = rustSources();
  const created = [...sources.matchAll(/Diagnostic::(?:new|about)\(\s*"(\w+)"/g)].map(
    ([, id]) => id,
  );
  expect(translated).toEqual(expect.arrayContaining(created));
  expect(translated.filter((id) => !sources.includes(`"${id}"`))).toEqual([]);
});

test("docs/api.md lists every message ID", () => {
  const section =
    readFileSync("../docs/api.md", "utf8").split("### Message IDs")[1]?.split("\n#")[0] ?? "";
  const cells = [...section.matchAll(/^\| (`[^|]+) \|/gm)].flatMap(
    ([, cell]) => cell?.match(/\w+/g) ?? [],
  );
  expect(cells.sort()).toEqual(translated);
});
