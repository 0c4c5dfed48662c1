// Writes the files of `shopFiles.ts`: node browser/harness/writeShopFiles.mjs DIRECTORY [zh|en] [DATE]
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runnerImport } from "vite";

const [directory = ".", language = "zh", today] = process.argv.slice(2);
const { module } = await runnerImport(join(import.meta.dirname, "shopFiles.ts"));
mkdirSync(directory, { recursive: true });
for (const { name, buffer } of Object.values(module.shopFiles({ language, today }))) {
  writeFileSync(join(directory, name), buffer);
}
