import { availableParallelism, tmpdir } from "node:os";
import { defineConfig } from "vitest/config";
import { memoryFolder } from "./scripts/vitest/scratch.ts";
import { useTools } from "./scripts/tools/environment.ts";

useTools();

const scratch = process.env["AETHER_TEST_SCRATCH"] ?? memoryFolder() ?? tmpdir();
if (scratch === tmpdir()) console.warn(`all temporary folders are in ${scratch}: tests may stall each other's syncs`);

const shared = {
  setupFiles: ["scripts/vitest/each-file.ts"],
  env: { AETHER_TEST_SCRATCH: scratch, AETHER_TEST_DISK: tmpdir(), AETHER_WATCHDOG: "off", AETHER_DNS_UPSTREAM: "none" },
};

/**
 * Two projects, one after the other. `unit` shares one module graph between files, which is what makes it fast; `process` gives each file a
 * process of its own, because those tests start daemons, bind ports and send signals. They wait most of the time: three at a time.
 * What they start is what is shipped, the bundles, which start in less than half the CPU time of the sources: built before them.
 * Which files run when, and beside which others, is decided in scripts/suites.
 */
export default defineConfig({
  test: {
    projects: [
      {
        test: {
          ...shared,
          name: "unit",
          include: ["packages/*/src/**/*.test.ts", "bench/**/*.test.ts", "{scripts,packaging}/**/*.test.ts"],
          exclude: ["**/*.process.test.ts", "**/node_modules/**"],
          pool: "threads",
          // vitest leaves one core free if it is not told
          maxWorkers: availableParallelism(),
          isolate: false,
          // Node runs the sources as they are: nothing is transformed, and no call goes through a getter. There is no vi.mock then.
          experimental: { viteModuleRunner: false, nodeLoader: false },
          testTimeout: 60_000,
          hookTimeout: 60_000,
          expect: { poll: { timeout: 10_000 } },
        },
      },
      {
        test: {
          ...shared,
          name: "process",
          include: ["packages/*/src/**/*.process.test.ts", "{scripts,packaging}/**/*.process.test.ts"],
          exclude: ["**/node_modules/**"],
          globalSetup: ["scripts/vitest/build-first.ts"],
          pool: "forks",
          // Each file is a job with a vitest of its own, which would transform the same sources again.
          fsModuleCache: true,
          testTimeout: 120_000,
          hookTimeout: 120_000,
          expect: { poll: { timeout: 30_000 } },
          maxWorkers: 3,
          sequence: { groupOrder: 1 },
        },
      },
    ],
  },
});
