import { expect, it } from "vitest";
import type { CommandSpec, Group } from "./base/terminal/command.ts";
import { commands, groups } from "./commands.ts";
import { everydayCommands, everydayGroups, everydayWords, parseEverydayLine } from "./everyday-commands.ts";

const pathsAfter = (word: string, table: readonly (CommandSpec | Group)[]): readonly string[] =>
  table.filter(({ path }) => path[0] === word).map(({ path }) => path.join(" "));

it.each(everydayWords)("knows all that can follow %s, as the whole table does", (word) => {
  expect(pathsAfter(word, commands)).not.toEqual([]);
  expect(pathsAfter(word, everydayCommands)).toEqual(pathsAfter(word, commands));
  expect(pathsAfter(word, everydayGroups)).toEqual(pathsAfter(word, groups));
});

it("reads an everyday line", () => {
  expect(parseEverydayLine(["workload", "list"])).toMatchObject({ call: { command: { path: ["workload", "list"] } } });
  expect(parseEverydayLine(["deploy", "status", "web"])).toMatchObject({ call: { command: { path: ["deploy", "status"] } } });
});

it.each(["", "node list", "workload list --help", "workload lst", "workload list --nonsense"])(
  "leaves the line %j to the whole table",
  (line) => expect(parseEverydayLine(line.split(" "))).toBeUndefined(),
);
