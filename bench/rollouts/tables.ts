/** The figures of the part `rollouts` as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
import { fixed, markdown, whole } from "../markdown.ts";
import { highest, sum } from "../statistics.ts";

export interface RolloutsStep {
  readonly machines: number;
  readonly budget: number;
  /** From the apply until the rollout exists. The other figures begin there. */
  readonly startMs: number;
  readonly waves: readonly { readonly machines: number; readonly addedMs: number }[];
  readonly cpuMs: number;
  readonly entries: number;
  readonly bytes: number;
  /** Of one entry. */
  readonly bytesMax: number;
}

export interface RolloutsData {
  readonly commitMs: number;
  readonly steps: readonly RolloutsStep[];
}

const each = (total: number, { waves }: RolloutsStep): number => total / sum(waves.map(({ machines }) => machines));

export function rolloutsBlock({ steps }: RolloutsData): string {
  const small = steps.find(({ machines }) => machines === 500);
  const large = steps.find(({ machines }) => machines === 5_000);
  const growth = small && large ? each(large.cpuMs, large) / each(small.cpuMs, small) : Number.NaN;
  return [
    markdown([
      [
        "machines",
        "may be down",
        "start, ms",
        "machines in each wave",
        "added to each wave, ms",
        "for a machine: CPU ms",
        "entries",
        "log KiB",
        "largest entry, KiB",
      ],
      ...steps.map((step) => [
        whole(step.machines),
        whole(step.budget),
        whole(step.startMs),
        step.waves.map(({ machines }) => whole(machines)).join(" / "),
        step.waves.map(({ addedMs }) => whole(addedMs)).join(" / "),
        fixed(each(step.cpuMs, step), 2),
        fixed(each(step.entries, step), 1),
        fixed(each(step.bytes, step) / 1_024, 1),
        whole(step.bytesMax / 1_024),
      ]),
    ]),
    headlinesTable([
      ...steps
        .filter(({ machines }) => machines === 5_000)
        .map(({ budget, waves }) =>
          headline(
            `added to a wave, with ${budget} of 5,000 machines down`,
            highest(waves.map(({ addedMs }) => addedMs / 1_000)),
            " s",
          ),
        ),
      headline("CPU for a machine, with 5,000 against 500", growth, "×"),
    ]),
  ].join("\n\n");
}
