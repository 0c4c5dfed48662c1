// The console's tests: pure logic, checks of the committed build, and two sets for a browser.
import { defineConfig } from "vitest/config";
import { totals } from "./browser/harness/totals.ts";
import vite from "./vite.config.ts";

// Only a test that hangs reaches a timeout, also on a busy machine.
const TIMEOUT_MS = 1_200_000;

const inBrowser = {
  globalSetup: "browser/harness/setup.ts",
  fileParallelism: false,
};

export default defineConfig({
  resolve: vite.resolve,
  test: {
    reporters: ["default", totals],
    testTimeout: TIMEOUT_MS,
    hookTimeout: TIMEOUT_MS,
    expect: { poll: { timeout: 120_000, interval: 100 } },
    projects: [
      {
        extends: true,
        test: {
          name: "unit",
          include: ["src/**/*.test.ts"],
          setupFiles: "checks/seed.ts",
          isolate: false,
        },
      },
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
