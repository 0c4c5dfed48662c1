// The console's tests: pure logic, checks of the committed build, and two sets for a browser.
import { defineConfig } from "vitest/config";
import { totals } from "./browser/harness/totals.ts";
import vite from "./vite.config.ts";

const inBrowser = {
  globalSetup: "browser/harness/setup.ts",
  fileParallelism: false,
  testTimeout: 240_000,
  hookTimeout: 240_000,
};

export default defineConfig({
  resolve: vite.resolve,
  test: {
    reporters: ["default", totals],
    testTimeout: 120_000,
    expect: { poll: { timeout: 30_000, interval: 100 } },
    projects: [
      { extends: true, test: { name: "unit", include: ["src/**/*.test.ts"], isolate: false } },
      { extends: true, test: { name: "checks", include: ["checks/*.test.ts"] } },
      { extends: true, test: { name: "smoke", include: ["browser/smoke.test.ts"], ...inBrowser } },
      {
        extends: true,
        test: {
          name: "browser",
          include: ["browser/*.test.ts"],
          exclude: ["browser/smoke.test.ts"],
          ...inBrowser,
        },
      },
    ],
  },
});
