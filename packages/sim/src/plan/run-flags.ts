/** The flags of `npm run sim` and `npm run soak` that choose the kind of run. */
const profiles = [
  "agents",
  "workloads",
  "fences",
  "deployments",
  "alerts",
  "machines",
  "rollouts",
  "migrations",
  "replication",
  "flips",
  "network",
  "rehearsals",
  "failovers",
  "clocks",
  "outages",
  "everything",
] as const;
const runFlags = ["mixed", ...profiles, "short"] as const;
const flag = { type: "boolean", default: false } as const;

type RunFlag = (typeof runFlags)[number];
export type RunFlags = { readonly [F in RunFlag]?: boolean };

/** For `parseArgs`. */
export const runFlagOptions = Object.fromEntries(runFlags.map((name) => [name, flag])) as Record<RunFlag, typeof flag>;

/** A flag that is not given is left out, not passed as false: for `agents` and `workloads` the seed then decides. */
export const givenFlags = (values: RunFlags): { readonly [F in RunFlag]?: true } =>
  Object.fromEntries(runFlags.filter((name) => values[name] === true).map((name) => [name, true]));

export function checkRunFlags(values: RunFlags): void {
  if (values.mixed && profiles.some((name) => values[name]))
    throw new Error("say --mixed alone: no profile runs with mixed versions");
  if (values.short && !values.everything) throw new Error("--short goes with --everything");
}
