/** What programs and scripts of the last release's users rely on: command lines that it took, and its HTTP API. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { commands, groups } from "../../commands.ts";
import { globalFlags, type Invocation } from "../../base/terminal/command.ts";
import { findByPath, parseCommandLine } from "../../base/terminal/parse.ts";
import { folderOf, previousFixture } from "../release-fixtures.ts";
import { summariseApi, type ApiSummary } from "./api-summary.ts";
import { respelled } from "./removed-spellings.ts";

const released = (file: string): string => readFileSync(join(folderOf(previousFixture), file), "utf8");

/** The changelog has an upgrade step for each. */
const removedFlags =
  / --label-routes\b|(?<=^cluster upgrade.*) --login \S+|(?<=^machine power.*) --(?:reason x|wiped)|(?<=^(?:fleet )?export.*) --cluster/gm;
/** It was answered only of an agent below the floor. */
const removedFields = /\.omitsJournals$/;

function parse(words: readonly string[]): Invocation {
  const parsed = parseCommandLine(words, commands, groups);
  if (parsed.kind !== "run") throw new Error(`${words.join(" ")} shows help`);
  return parsed.call;
}

it("every command line that the last release took names the same command with the same values, as it is or as the changelog respells it", () => {
  const lines = released("command-lines.txt").replaceAll(removedFlags, "").replaceAll("cluster drill x", "cluster drill quorum");
  for (const line of lines.trim().split("\n").map(respelled)) {
    // command-lines.mjs writes the path, "x" for each argument, and then flags with their values.
    // A switch that a respelling puts before the arguments goes behind them.
    const [head = "", ...flags] = line.replace(/ --terminal((?: x)*)/, "$1 --terminal").split(/ (?=-)/);
    const path = head.replace(/ x\b.*|(?<=^fleet (?:list|show)) .*/, "").split(" ");
    const call = parse(line.split(" "));
    expect(call.command, line).toBe(findByPath(path, commands));
    expect(Object.values(call.args), line).toEqual(head.split(" ").slice(path.length));
    for (const [written = "", value] of flags.map((flag) => flag.split(" "))) {
      const name = [...call.command.flags, ...globalFlags].find(({ short }) => `-${short}` === written)?.name ?? written.slice(2);
      expect(String(call.text(name)), `${line}: ${written}`).toBe(value === "5s" ? "5000" : (value ?? "true"));
    }
  }
});

it("the API has every route, parameter and answered field of the last release, and needs no more", () => {
  const document = readFileSync(join(folderOf(previousFixture), "../../api/openapi.json"), "utf8");
  const today = summariseApi(JSON.parse(document) as Parameters<typeof summariseApi>[0]);
  const named = (name: string): string => name.replace(/!$/, "");
  const missing = Object.entries(JSON.parse(released("api.json")) as ApiSummary).flatMap(([route, then]) => {
    const now = today[route];
    if (now === undefined) return [`${route} is gone`];
    const taken = new Set(now.takes.map(named));
    const answered = new Set(now.answers);
    return [
      ...then.takes.filter((name) => !taken.has(named(name))).map((name) => `${route} does not take ${named(name)}`),
      ...now.takes
        .filter((name) => name.endsWith("!") && !then.takes.includes(name))
        .map((name) => `${route} needs ${named(name)}`),
      ...then.answers
        .filter((field) => !answered.has(field) && !removedFields.test(field))
        .map((field) => `${route} does not answer ${field}`),
    ];
  });
  expect(missing).toEqual([]);
});
