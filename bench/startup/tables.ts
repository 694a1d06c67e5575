/** The figures of start-up as markdown. Pure. */
import { headline, headlinesTable, type Headline } from "../headline.ts";
import { highest, median } from "../statistics.ts";
import { fixed, markdown, range, whole } from "../markdown.ts";
import type { StartTimes, StartupData } from "./figures.ts";

const middle = (times: StartTimes | string, way: keyof StartTimes): number => median(typeof times === "string" ? [] : times[way]);
const addedMs = (times: StartTimes | string): number => middle(times, "aether") - middle(times, "byHand");
const ratio = (times: StartTimes | string): number => middle(times, "aether") / middle(times, "byHand");

export const startupHeadlines = ({ kinds, agent }: StartupData): readonly Headline[] => [
  headline("a process's start above that by hand", addedMs(kinds.process), " ms"),
  headline("a virtual machine's start against that by hand", ratio(kinds.vm), "×"),
  headline(`an agent's resident memory with ${agent.workloads} workloads, highest`, highest(agent.residentMiB), " MiB"),
];

export function startupBlock(data: StartupData): string {
  const { startMs, idleMiB, residentMiB, workloads } = data.agent;
  const rows = Object.entries(data.kinds).map(([kind, times]) =>
    typeof times === "string"
      ? [kind, 0, `not measured: ${times}`, "", "", ""]
      : [kind, times.aether.length, range(times.aether), range(times.byHand), whole(addedMs(times)), fixed(ratio(times), 2)],
  );
  return [
    headlinesTable(startupHeadlines(data)),
    markdown([["ms to the first output, median (range)", "rounds", "Aether", "by hand", "more", "ratio"], ...rows]),
    `From the submission to a cluster, auction included, a process takes ${range(startMs)} ms.\n` +
      `The agent holds ${whole(idleMiB)} MiB when idle, and ${range(residentMiB)} MiB with ${workloads} workloads.`,
  ].join("\n\n");
}
