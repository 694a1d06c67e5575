/** The figures of scaling as markdown. Pure. */
import { fixed, markdown } from "../markdown.ts";

export interface Reaction {
  readonly step: string;
  readonly rule: string;
  readonly decidedMs: number;
  /** As `aether app autoscale` shows it, so up to 2 s late. */
  readonly readyMs: number;
}

export interface Replayed {
  /** The mean. */
  readonly instances: number;
  /** Shares: of the capacity, of the load, of the time, of the time. */
  readonly idle: number;
  readonly unserved: number;
  readonly short: number;
  readonly acting: number;
  readonly changesPerHour: number;
}

export interface TraceReplay {
  readonly trace: string;
  readonly days: number;
  readonly rules: Replayed;
  readonly both: Replayed;
  /** The rules alone, with the target at which they cost about as much as both. */
  readonly lowered: Replayed & { readonly cpu: number };
}

export interface ScalingData {
  readonly reactions: readonly Reaction[];
  readonly traces: readonly TraceReplay[];
}

const percent = (share: number, digits = 0): string => `${fixed(100 * share, digits)} %`;

export function scalingBlock({ reactions, traces }: ScalingData): string {
  const steps = reactions.map(({ step, rule, decidedMs, readyMs }) => [
    step,
    rule,
    fixed(decidedMs / 1_000, 1),
    fixed(readyMs / 1_000, 1),
  ]);
  const rows = traces.flatMap(({ trace, days, rules, both, lowered }) => {
    const row = (name: string, { instances, idle, unserved, short, changesPerHour }: Replayed) => [
      `${trace}, ${fixed(days, 0)} days`,
      name,
      fixed(instances, 1),
      percent(idle),
      percent(unserved, 2),
      percent(short, 2),
      fixed(changesPerHour, 1),
    ];
    return [
      row("rules", rules),
      row(`rules and forecast (in use ${percent(both.acting)} of the time)`, both),
      row(`rules with \`cpu = ${lowered.cpu}\``, lowered),
    ];
  });
  return [
    markdown([["step of load", "rule", "decided, s", "ready, s"], ...steps]),
    markdown([
      ["trace", "scaled by", "mean instances", "capacity idle", "load above capacity", "time short", "changes an hour"],
      ...rows,
    ]),
  ].join("\n\n");
}
