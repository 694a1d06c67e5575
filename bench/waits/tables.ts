/** The figures of the parts `waits-…` and `compose` as markdown, and their summary. Pure. */
import { fixed, markdown } from "../markdown.ts";
import { highest, lowest, median } from "../statistics.ts";
import type { Measured } from "../summary.ts";

export interface Sample {
  readonly row: string;
  readonly side: string;
  readonly seconds: number;
}

export interface WaitsData {
  /** The first is of this checkout's build. */
  readonly samples: readonly Sample[];
  /** The sides that are no builds of Aether. */
  readonly peers: readonly string[];
}

export const waitRows = {
  local: "a local cluster's start",
  deployment: "a first deployment, until its URL is printed",
  rollback: "a rollback, until visitors get it",
  process: "command until a process runs",
  newProject: "a new Compose project, until it serves",
  newImage: "a new image in it, until that serves",
  upgrade: "an upgrade of three nodes",
  hosts: "a bootstrap of three hosts",
} as const;

const listSides = ({ samples }: WaitsData): readonly string[] => [...new Set(samples.map(({ side }) => side))];

const timesOf = ({ samples }: WaitsData, row: string, side: string): readonly number[] =>
  samples.filter((sample) => sample.row === row && sample.side === side).map(({ seconds }) => seconds);

const formatSeconds = (seconds: number): string => fixed(seconds, seconds < 10 ? 2 : 1);

function formatTimes(times: readonly number[]): string {
  const range = times.length > 1 ? ` (${formatSeconds(lowest(times))} to ${formatSeconds(highest(times))})` : "";
  return `${formatSeconds(median(times))} s${range}`;
}

export function waitsBlock(data: WaitsData): string {
  const sides = listSides(data);
  const rows = [...new Set(data.samples.map(({ row }) => row))];
  return markdown([["", ...sides], ...rows.map((row) => [row, ...sides.map((side) => formatTimes(timesOf(data, row, side)))])]);
}

function waitHeadline(row: string, data: WaitsData | undefined): readonly string[] {
  if (data === undefined) return [row, "not measured", ""];
  const [own = ""] = listSides(data);
  const ownSeconds = median(timesOf(data, row, own));
  const compare = (side: string): string => {
    const seconds = median(timesOf(data, row, side));
    return `${side}: ${formatSeconds(seconds)} s (${fixed(ownSeconds / seconds, 2)}×)`;
  };
  return [row, `${formatSeconds(ownSeconds)} s`, data.peers.map(compare).join("; ")];
}

export const waitsSummaryBlock = (measured: Measured): string =>
  markdown([
    ["", "Aether", "other programs"],
    waitHeadline(waitRows.deployment, measured["waits-deployments"]?.data),
    waitHeadline(waitRows.rollback, measured["waits-deployments"]?.data),
    waitHeadline(waitRows.process, measured["waits-process"]?.data),
    waitHeadline(waitRows.newProject, measured.compose?.data),
    waitHeadline(waitRows.newImage, measured.compose?.data),
  ]);
