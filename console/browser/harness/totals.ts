// Ends a Vitest run with totals in the form of Rust's test harness, which `cargo xtask test` adds up.
import type { Reporter, TestModule } from "vitest/node";

export const totals: Reporter = {
  onTestRunEnd(modules: readonly TestModule[]) {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const [passed = [], failed = []] = ["passed", "failed"].map((state) =>
      tests.filter((test) => test.result().state === state),
    );
    const ignored = tests.length - passed.length - failed.length;
    const lines = [
      `running ${tests.length} tests`,
      ...(failed.length > 0 ? ["failures:"] : []),
      ...failed.map((test) => `${test.fullName}: ${test.result().errors?.[0]?.message}`),
      `test result: ${failed.length > 0 ? "FAILED" : "ok"}. ${passed.length} passed; ${failed.length} failed; ${ignored} ignored`,
    ];
    process.stdout.write(`${lines.join("\n")}\n`);
  },
};
