/** The end of a run: what failed, what was skipped, what was left, and how to get each of them. */
import { stripVTControlCharacters } from "node:util";
import type { Job } from "./jobs.ts";
import type { PartResult } from "./run-job.ts";
import { acceptedSkips } from "./skips.ts";
import type { Suite } from "./suite.ts";

export interface SuiteRun {
  readonly suite: Suite;
  /** Empty if it is not due. */
  readonly jobs: readonly Job[];
  /** Files that are left out, each with the program that it lacks. */
  readonly lacking: ReadonlyMap<string, string>;
}

type Section = readonly [heading: string, lines: readonly string[]];

const headLines = 5;
const tailLines = 20;
const lineCharsMax = 300;

export const listUnacceptedSkips = ({ skipped }: PartResult): readonly string[] =>
  skipped.filter((title) => !Object.keys(acceptedSkips).some((accepted) => title.includes(accepted)));

/** Time that ran out is no failure. A skip is one in `test:all` alone. */
export function formatSummary(mode: string, runs: readonly SuiteRun[], results: ReadonlyMap<string, PartResult>) {
  const failed = [...results].filter(([, { passed }]) => !passed);
  const skipped = [
    ...runs.flatMap(({ lacking }) => [...lacking].map(([file, program]) => `${file}: needs ${program}`)),
    ...[...results].flatMap(([part, result]) => {
      const titles = listUnacceptedSkips(result);
      return titles.length === 0 ? [] : [`${part}: ${titles[0]}${titles.length > 1 ? `, and ${titles.length - 1} more` : ""}`];
    }),
  ];
  const left = runs.flatMap(({ suite, jobs }) => {
    const parts = jobs.flatMap((job) => job.parts);
    const open = parts.filter((part) => !results.has(part));
    return open.length === 0 ? [] : [`${suite.name}: ${open.length} of ${parts.length} files`];
  });
  const notDue = runs.filter(({ suite, jobs }) => suite.when !== "first" && jobs.length === 0).map(({ suite }) => suite);
  const sections: readonly Section[] = [
    [
      "Other suites, not run. `npm run test:all -- SUITE` runs one",
      mode === "quick" ? notDue.map(({ name, about }) => `${name.padEnd(22)} ${about}`) : [],
    ],
    [
      "Not run, because their subjects have not changed since they passed",
      mode === "changed" ? notDue.map(({ name }) => name) : [],
    ],
    [
      mode === "all"
        ? "Skipped, and not among the accepted skips of scripts/suites/skips.ts. As root, `npm run test:tools` installs what tests need"
        : "Skipped. As root, `npm run test:tools` installs what tests need, and `npm run test:all` skips nothing",
      skipped,
    ],
    [
      mode === "all"
        ? "Left. The same command with --resume goes on"
        : "Left for lack of time. `npm run test:all -- SUITE` runs one",
      left,
    ],
    // The causes come last, because a CI service may keep only the end of the output.
    ["Failed. `npm run test:all -- NAME` runs one again", failed.flatMap(([part, result]) => [part, ...excerptFailure(result)])],
  ];
  return { text: formatSections(sections), hasFailed: failed.length > 0 || (mode === "all" && skipped.length > 0) };
}

/** A command's output ends with its error, so a long message loses its middle. */
function excerptFailure({ firstFailure = "" }: PartResult): readonly string[] {
  const lines = stripVTControlCharacters(firstFailure)
    .split("\n")
    .filter((line) => line.trim() !== "" && !/^\s+at /.test(line))
    .map((line) => `  ${line.slice(0, lineCharsMax)}`);
  if (lines.length <= headLines + tailLines) return lines;
  return [...lines.slice(0, headLines), "  …", ...lines.slice(-tailLines)];
}

/** A section without lines is left out. */
export const formatSections = (sections: readonly Section[]): string =>
  sections
    .filter(([, lines]) => lines.length > 0)
    .map(([heading, lines]) => `${heading}:\n${lines.map((line) => `  ${line}\n`).join("")}`)
    .join("\n");
