import { availableParallelism, tmpdir } from "node:os";
import { defineConfig } from "vitest/config";
import { LongFirst } from "./long-first.ts";
import { memoryFolder } from "./scratch.ts";

const scratch = process.env["AETHER_TEST_SCRATCH"] ?? memoryFolder() ?? tmpdir();
if (scratch === tmpdir()) console.warn(`all temporary folders are in ${scratch}: tests may stall each other's syncs`);

/** The slowest files whose subjects other tests reach too. With AETHER_TESTS=short, as in CI, they are left out. */
const slowest = [
  "backup/large-restore",
  "chaos/chaos",
  "cloud/kill",
  "cloud/lifecycle",
  "daemon/failing-disk",
  "daemon/failpoints",
  "hosts/pages",
  "identity/years",
  "journey/tutorial",
  "src/database",
  "testing/trial",
  "upgrade/first-release-cloud",
  "upgrade/fourth-release",
  "upgrade/on-hosts",
  "upgrade/second-release",
  "upgrade/third-release",
  "upgrade/upgrade",
  "workloads/singletons",
];
const leftOut = process.env["AETHER_TESTS"] === "short" ? slowest.map((name) => `**/${name}.process.test.ts`) : [];

const shared = {
  setupFiles: [".ci/each-file.ts"],
  env: { AETHER_TEST_SCRATCH: scratch, AETHER_TEST_DISK: tmpdir(), AETHER_WATCHDOG: "off", AETHER_DNS_UPSTREAM: "none" },
};

const processes = {
  ...shared,
  globalSetup: [".ci/build-first.ts"],
  pool: "forks",
  testTimeout: 120_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 30_000 } },
};
const alone = ["packages/cli/src/lab/lab.process.test.ts", ".ci/start.process.test.ts"];

/**
 * Three projects, one after the other. `unit` shares one module graph between files, which is what makes it fast; `process` gives each file a
 * process of its own, because those tests start daemons, bind ports and send signals. They wait most of the time: three at a time.
 * What they start is what is shipped, the bundles, which start in less than half the CPU time of the sources: built before them.
 * `alone` has what tolerates no neighbour: an emulated machine that shares its core misses the cluster's deadlines, and `npm start` builds.
 */
export default defineConfig({
  test: {
    sequence: { sequencer: LongFirst },
    projects: [
      {
        test: {
          ...shared,
          name: "unit",
          include: ["packages/*/src/**/*.test.ts", "bench/**/*.test.ts", ".ci/**/*.test.ts"],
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
          ...processes,
          name: "process",
          include: ["packages/*/src/**/*.process.test.ts", ".ci/**/*.process.test.ts"],
          exclude: [...leftOut, ...alone, "**/node_modules/**"],
          maxWorkers: 3,
          sequence: { groupOrder: 1 },
        },
      },
      { test: { ...processes, name: "alone", include: alone, maxWorkers: 1, sequence: { groupOrder: 2 } } },
    ],
  },
});
