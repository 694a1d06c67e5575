/** What programs and scripts of each release's users rely on: command lines that it took, and its HTTP API. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { commands, groups } from "../commands.ts";
import { parseCommandLine } from "../shell/parse.ts";
import { folderOf, releaseFixtures, type ReleaseFixture } from "../testing/release-fixtures.ts";
import { summariseApi, type ApiSummary } from "./api-summary.ts";

const released = (release: ReleaseFixture, file: string): string => readFileSync(join(folderOf(release), file), "utf8");

it.each(releaseFixtures)("every command line that $version took is taken", (release) => {
  const refused = released(release, "command-lines.txt")
    .trim()
    .split("\n")
    .flatMap((line) => {
      try {
        return parseCommandLine(line.split(" "), commands, groups).kind === "run" ? [] : [`${line}: shows help`];
      } catch (error) {
        return [`${line}: ${String(error)}`];
      }
    });
  expect(refused).toEqual([]);
});

it.each(releaseFixtures)("the API has every route, parameter and answered field of $version, and needs no more", (release) => {
  const document = readFileSync(join(folderOf(release), "../../api/openapi.json"), "utf8");
  const today = summariseApi(JSON.parse(document) as Parameters<typeof summariseApi>[0]);
  const named = (name: string): string => name.replace(/!$/, "");
  const missing = Object.entries(JSON.parse(released(release, "api.json")) as ApiSummary).flatMap(([route, then]) => {
    const now = today[route];
    if (now === undefined) return [`${route} is gone`];
    const taken = new Set(now.takes.map(named));
    const answered = new Set(now.answers);
    return [
      ...then.takes.filter((name) => !taken.has(named(name))).map((name) => `${route} does not take ${named(name)}`),
      ...now.takes
        .filter((name) => name.endsWith("!") && !then.takes.includes(name))
        .map((name) => `${route} needs ${named(name)}`),
      ...then.answers.filter((field) => !answered.has(field)).map((field) => `${route} does not answer ${field}`),
    ];
  });
  expect(missing).toEqual([]);
});
