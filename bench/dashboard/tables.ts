/** The figures of the part `dashboard` as markdown. Pure. */
import { fixed, markdown, range, whole } from "../markdown.ts";

export interface DashboardData {
  /** From opening a new link in an empty browser profile to the painted verdict. */
  readonly firstViewMs: readonly number[];
  /** The same until the list of applications is painted too, which takes one more request. */
  readonly applicationsMs: readonly number[];
  readonly nodes: number;
  readonly changesPerSecond: number;
  /** Between two frames of the browser. */
  readonly frames: readonly {
    readonly view: string;
    readonly medianMs: number;
    readonly p99Ms: number;
    readonly longestMs: number;
  }[];
  readonly files: readonly { readonly what: string; readonly bytes: number; readonly sentBytes: number }[];
}

export const dashboardBlock = ({ firstViewMs, applicationsMs, nodes, changesPerSecond, frames, files }: DashboardData): string =>
  [
    `First view, median (range) of ${firstViewMs.length}: ${range(firstViewMs)} ms, ` +
      `with the applications ${range(applicationsMs)} ms.`,
    markdown([
      [`ms between frames: ${whole(nodes)} nodes, ${whole(changesPerSecond)} changes a second`, "median", "p99", "longest"],
      ...frames.map(({ view, medianMs, p99Ms, longestMs }) => [view, fixed(medianMs, 1), fixed(p99Ms, 1), fixed(longestMs, 1)]),
    ]),
    markdown([
      ["bytes", "as parsed", "as sent"],
      ...files.map(({ what, bytes, sentBytes }) => [what, whole(bytes), whole(sentBytes)]),
    ]),
  ].join("\n\n");
