// The server, the API's documentation and the Chinese texts know the same message IDs and sentences.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { REASON_FILTERS } from "../src/features/sources/reasons";
import { diagnostics } from "../src/i18n/diagnostics";
import { SENTENCES } from "../src/i18n/sentences";

const translated = Object.keys(diagnostics).sort();

/** The server's code, without its tests and comments. */
function rustSources(): string {
  const read = (root: string) =>
    readdirSync(root, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".rs") && !/tests(\/|\.rs$)/.test(name))
      .map((name) => readFileSync(join(root, name), "utf8").split("#[cfg(test)]\nmod tests {")[0]);
  const crates = readdirSync("../crates")
    .filter((name) => !/^(cli|client|demo|fake-.*)$/.test(name))
    .map((name) => `../crates/${name}/src`);
  const code = [...crates, "../coordinator/src"].flatMap(read).join("\n");
  return code.replace(/^ *\/\/.*$/gm, "");
}

test("every message ID of the server has a Chinese text, and no text is left over", () => {
  const sources = rustSources();
  const created = [...sources.matchAll(/Diagnostic::(?:new|about)\(\s*"(\w+)"/g)].map(
    ([, id]) => id,
  );
  expect(translated).toEqual(expect.arrayContaining(created));
  expect(translated.filter((id) => !sources.includes(`"${id}"`))).toEqual([]);
});

test("the sentences that the console recognises are the server's", () => {
  // Joins the lines of a string, and drops the names of its arguments.
  const sources = rustSources()
    .replace(/\\\n */g, "")
    .replace(/\{[\w:.#]*\}/g, "{}");
  const parts = SENTENCES.flatMap(([english]) => english.replace("…", "").split("|"));
  expect(parts.filter((part) => !sources.includes(part))).toEqual([]);

  const sentences = SENTENCES.map(([english]) => english.replaceAll("|", ""));
  const filters = Object.entries(REASON_FILTERS).filter(
    ([, filter]) => !sentences.some((sentence) => sentence.includes(filter)),
  );
  expect(filters).toEqual([]);
});

test("docs/api.md lists every message ID", () => {
  const section =
    readFileSync("../docs/api.md", "utf8").split("### Message IDs")[1]?.split("\n#")[0] ?? "";
  const cells = [...section.matchAll(/^\| (`[^|]+) \|/gm)].flatMap(
    ([, cell]) => cell?.match(/\w+/g) ?? [],
  );
  expect(cells.sort()).toEqual(translated);
});
