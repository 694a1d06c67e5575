/** Keeps the comparison with Compose complete. It needs no engine. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { Conversion } from "@aether/node/internal/delivery/compose/convert/conversion";
import { leftOutKeys } from "@aether/node/internal/delivery/compose/convert/leftovers";
import { entriesOf } from "@aether/node/internal/delivery/compose/read/tree";
import type { Invocation } from "../base/terminal/command.ts";
import { importProject } from "../delivery/compose/load.ts";
import { projectWith } from "../delivery/compose/testing/folder.ts";
import { knownDifferences } from "./testing/probe/known-differences.ts";
import { probeFolder, readProjects, writeProject } from "./testing/probe/projects.ts";

const readPage = (path: string): string => readFileSync(join(probeFolder, "../../../docs", path), "utf8");

it("each key that the conversion asks for, or leaves out by name, appears in a project", () => {
  const accepted = new Set(leftOutKeys);
  // Secrets share their code with configs, but Compose gives them no such key.
  const written = new Set(["secret.content"]);
  const open = Reflect.get(Conversion.prototype, "open");
  const spy = vi.spyOn(Conversion.prototype, "open").mockImplementation(function (this: Conversion, node, prefix) {
    for (const key of entriesOf(node).keys()) written.add(`${prefix}.${key}`);
    const take = open.call(this, node, prefix);
    return (key) => {
      accepted.add(`${prefix}.${key}`);
      return take(key);
    };
  });
  onTestFinished(() => spy.mockRestore());
  const folder = projectWith({});
  for (const project of readProjects()) {
    // The conversion never meets some keys, such as those of a service outside the profiles.
    for (const service of Object.values(project.compose.services)) {
      for (const key of Object.keys(service)) written.add(`service.${key}`);
      for (const key of Object.keys(service["deploy"] ?? {})) written.add(`deploy.${key}`);
    }
    const call = { args: { file: writeProject(project, folder) }, texts: () => [] } as unknown as Invocation;
    expect.soft(() => importProject(call, {}), project.name).not.toThrow();
  }
  expect([...accepted].filter((key) => !written.has(key))).toEqual([]);
});

it("the manual has a row for each difference that the comparison allows, and the number of projects", () => {
  const page = readPage("guides/delivery/compose-differences.md");
  expect(knownDifferences.filter(({ row }) => !page.includes(`\n| ${row} |`))).toEqual([]);
  expect(readPage("evidence.md")).toContain(`${readProjects().length} small projects`);
});
