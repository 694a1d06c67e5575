import type { Plan } from "./plan/plan.ts";

export interface RunReport {
  readonly seed: number;
  readonly plan: Plan;
  /** Null: nothing was wrong. */
  readonly violation: { readonly rule: string; readonly message: string } | null;
  readonly virtualMs: number;
  readonly steps: number;
  /** Equal for equal runs. */
  readonly trace: number;
  readonly counts: Readonly<Record<string, number>>;
  readonly timeline: readonly string[];
}
