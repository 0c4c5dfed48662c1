// The committed files that tools produce are current, and the first load is within its budget.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";

const FIRST_LOAD_BYTES_MAX = 420_000;
const REBUILD = "run `cargo xtask console`";

function digests(directory: string): Record<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter(
    (name) => !name.startsWith(".") && statSync(join(directory, name)).isFile(),
  );
  const digest = (name: string) =>
    createHash("sha256")
      .update(readFileSync(join(directory, name)))
      .digest("hex");
  return Object.fromEntries(names.map((name) => [name, digest(name)]));
}

/** Runs an npm script whose last argument is its output directory, and returns that. */
function produce(script: string, flag: string): string {
  const directory = mkdtempSync(join(tmpdir(), "tagma-console-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // Vitest's variables would make this a development build.
  const env = { PATH: process.env.PATH, HOME: process.env.HOME };
  execFileSync("npm", ["run", script, "--", flag, directory], { env, stdio: "pipe" });
  return directory;
}

test("the API client matches the protos", () => {
  expect(digests("src/api/gen"), REBUILD).toEqual(
    digests(join(produce("generate", "--output"), "src/api/gen")),
  );
});

test("dist is what the sources build, byte for byte", () => {
  expect(digests("dist"), REBUILD).toEqual(digests(produce("build", "--outDir")));
});

test("the start page loads at most 420 KB, gzipped", () => {
  const read = (name: string) => readFileSync(join("dist", name));
  const references = /(?:from\s*|import\s*|href=|src=|url\()["'`]?\.\/([\w.-]+)/g;
  const loaded = new Set(["index.html", "overview.js"]);
  for (const name of loaded) {
    for (const [, found] of read(name).toString().matchAll(references))
      if (found) loaded.add(found);
  }
  const bytes = [...loaded].reduce((sum, name) => sum + gzipSync(read(name)).length, 0);
  console.info(`first load: ${bytes} bytes in ${loaded.size} files`);
  expect([...loaded]).toEqual(
    expect.arrayContaining(["index.js", "inter-latin-wght-normal.woff2"]),
  );
  expect(bytes).toBeLessThanOrEqual(FIRST_LOAD_BYTES_MAX);
});
