import { parseCommandLine } from "@aether/cli/internal/base/terminal/parse";
import { commands, groups } from "@aether/cli/internal/commands";
import { makeTools, type ToolPorts } from "@aether/cli/internal/sources/mcp/tools";
import { expect, it } from "vitest";
import { separate } from "../options.ts";
import { parts } from "../parts.ts";
import { coverage, leftOut } from "./coverage.ts";
import { timedElsewhere } from "./left-out.ts";
import { toolCalls } from "./reads.ts";
import { walks } from "./walks.ts";

it("every command is timed, or has a reason why not", () => {
  const forgotten = [...coverage].flatMap(([name, { kind }]) => (kind === "forgotten" ? name : []));
  expect(forgotten, "add each to bench/wide/walks.ts, or else to left-out.ts").toEqual([]);
});

it("every name that is left out stands for a command that nothing else covers, and every part that is named exists", () => {
  const used = new Set([...coverage.values()].flatMap((each) => (each.kind === "left out" ? each.pattern : [])));
  expect(leftOut.map(({ pattern }) => pattern).filter((pattern) => !used.has(pattern))).toEqual([]);
  const names = [...parts.map(({ name }) => name), ...Object.keys(separate)];
  expect(names).toEqual(expect.arrayContaining(Object.keys(timedElsewhere)));
});

it("every line of a walk has only flags and arguments that its command takes", () => {
  for (const { line } of [...walks.values()].flat())
    expect(parseCommandLine(line.split(" "), commands, groups), line).toMatchObject({ kind: "run" });
});

it("every tool of aether mcp is called", () => {
  expect(toolCalls.map(([name]) => name)).toEqual(makeTools({} as ToolPorts).map(({ name }) => name));
});
