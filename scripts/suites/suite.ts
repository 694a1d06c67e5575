/** A row of table.ts. */
export interface Suite {
  readonly name: string;
  readonly about: string;
  /**
   * `first` is `npm test`, `always` follows it in every CI run, and `by-hand` is for `test:all` alone. Without this, CI runs the suite
   * when its subject has changed.
   */
  readonly when?: "first" | "always" | "by-hand";
  /** It runs the `checks` of jobs.ts too. */
  readonly hasChecks?: true;
  /** Where its `*.test.ts` are. */
  readonly unit?: readonly string[];
  /** Where its `*.process.test.ts` are. */
  readonly process?: readonly string[];
  /** Its subject, besides its own test files. */
  readonly covers: readonly string[];
  /** What one of its process tests takes of the computer (`costs` in jobs.ts). Default: `cluster`. */
  readonly cost?: "light" | "core" | "alone";
  /** The system image that is built before it (scripts/suites/build-image.ts). */
  readonly image?: "hosts" | "rented" | "cloud" | "guest" | "openzfs" | "drbd" | "lab" | "debian" | "apparmor" | "selinux";
  /** The share of its recorded time that it takes with AETHER_TESTS=short, as in CI. */
  readonly short?: number;
}

/** Their folders in the packages that hold their rules, the leader's part, the node's part and the commands. */
export const domains = (...names: readonly string[]): readonly string[] =>
  ["core/src", "node/src", "node/src/agent", "cli/src"].flatMap((place) => names.map((name) => `packages/${place}/${name}`));

/** All that lies between a vendor's credentials and a served visitor. */
export const cloudJourney: readonly string[] = [
  ...["core", "node", "cloud"].map((name) => `packages/${name}/src`),
  ...["base/provider", "cluster", "journey/testing", "testing"].map((folder) => `packages/cli/src/${folder}`),
  "fixtures/applications/notes",
];

/** The mechanism that runs every kind of operation, with its budgets and gates. Each suite that runs an operation covers it. */
export const operations: readonly string[] = [
  ...["core/src", "node/src/agent", "cli/src"].map((place) => `packages/${place}/maintenance/operation`),
  ...["disruption", "nodes", "protection", "restart"].map((noun) => `packages/core/src/maintenance/${noun}`),
];
