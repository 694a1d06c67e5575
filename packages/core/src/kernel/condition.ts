/** How a noun says what is wrong with its things. Each condition becomes a built-in alert rule (docs/internals/monitoring/alerts.md). */
import type { World } from "./world.ts";

export const severities = ["warning", "critical"] as const;
export type Severity = (typeof severities)[number];

/** A request that does what the command does. `asks` names a field of the body that the person must fill with a reason. */
export interface ApiAction {
  readonly label: string;
  readonly method: "POST";
  readonly path: string;
  readonly body: Readonly<Record<string, string | number | boolean>> | null;
  readonly asks: string | null;
}

export interface Finding {
  /** One sentence that names the thing. Leave out ages and counters: each new text is an event. */
  readonly summary: string;
  /** What to type, and when that is right. */
  readonly next: { readonly when: string; readonly command: string };
  /** Default: the rule's. */
  readonly severity?: Severity;
  /** The cluster does not go on by itself. */
  readonly needsPerson?: boolean;
  readonly action?: ApiAction;
}

export interface Condition<R = unknown> {
  /** Of its rule: lower-case words and hyphens. */
  readonly name: string;
  /** Completes "fires when …". */
  readonly about: string;
  readonly severity: Severity;
  /** How long it must hold before the alert fires. */
  readonly forMs: number;
  /** While it holds or is unknown it is also checked this often: for one that time alone can end or decide. */
  readonly recheckMs?: number;
  /** For a check that reads many rows: as how many checks it counts in a pass. */
  readonly cost?: (world: World, id: string) => number;
  /** A second noun whose ids are subjects too. `check` may then get its row. */
  readonly alsoOf?: string;
  /** Not used: a change of anything that `check` has read checks the thing again. Conditions up to 0.7.0 have it. */
  readonly wokenBy?: Readonly<Record<string, (world: World, id: string) => readonly string[]>>;
  /** Null: all is well. "unknown" neither raises nor resolves. What depends on `now` alone is seen at the next sweep. */
  check(this: void, row: R, id: string, world: World, now: number): Finding | "unknown" | null;
}

export const post = (label: string, path: string, body: ApiAction["body"] = null, asks: string | null = null): ApiAction => ({
  label,
  method: "POST",
  path,
  body,
  asks,
});
