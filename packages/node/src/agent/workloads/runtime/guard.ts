/** How the deadman takes part in a launch. */

/** How to find all processes of a run: by cgroup, or else by the value of AETHER_MARK. */
export interface Whereabouts {
  readonly cgroups: readonly string[];
  readonly mark: string;
  /** The first of `cgroups`, if a daemon runs the workload there. The launcher's program is then only its client, in the others. */
  readonly daemonCgroup?: string | undefined;
}

export interface Guard {
  /** Shell commands that run before the program. If the deadman does not cover the run, they print {@link uncoveredLine} and exit. */
  gate(whereabouts: Whereabouts): string;
  /** Exists once the run is being ended for lack of a lease. */
  readonly endedFile: string;
}

/** Null for a task that needs no lease. */
export type GuardOf = (id: string) => Promise<Guard | null>;

export const uncoveredLine = "uncovered";

/** The deadman could not cover the run, as without a lease. The program has not begun, and the start may be repeated. */
export class Uncovered extends Error {}
