/** The commands that the dashboard shows beside its buttons can be typed. */
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { expect, it } from "vitest";
import { parseCommandLine } from "../../base/terminal/parse.ts";
import { commands, groups } from "../../commands.ts";

const value = /\$\{(?:[^{}]|\{[^{}]*\})*\}/g;

/** Every value becomes 3, which is a name, a number and a time. Where it is none of a flag's choices, that is no fault of the page. */
function faultOf(template: string): string | null {
  const [line = ""] = template
    .replaceAll(value, "3")
    .replaceAll("?3", "")
    .split(/ [<>|&]/);
  try {
    parseCommandLine(line.split(" "), commands, groups);
    return null;
  } catch (error) {
    return /"3": .* is expected/.test(errorText(error)) ? null : errorText(error);
  }
}

it("every command of the page is in the grammar", () => {
  const uses = globSync(join(import.meta.dirname, "../../../../node/page/**/*.ts*")).flatMap((file) =>
    [...readFileSync(file, "utf8").matchAll(/\baether`([a-z][^`]*)`/g)].map(([, template = ""]) => ({ file, template })),
  );
  expect(uses.length).toBeGreaterThan(15);
  expect(["node drain ${a} --because-of ${b}", "node drain", "alerts ack ${a}"].map(faultOf)).not.toContain(null);
  const wrong = uses.flatMap(({ file, template }) => {
    const fault = faultOf(template);
    return fault === null ? [] : [`${basename(file)}: aether ${template}: ${fault}`];
  });
  expect(wrong).toEqual([]);
});

it("the tables of remedies name today's commands", () => {
  const sources = ["text/remedies.ts", "parts/remedies/dialogs.tsx"].map((file) =>
    readFileSync(join(import.meta.dirname, "../../../../node/page", file), "utf8"),
  );
  // That table's keys are sentences.
  const tables = sources.join("").replace(/^const terminalReasons = .*?^};$/ms, "");
  const keys = Array.from(tables.matchAll(/^ {2}"([a-z -]+)":/gm), ([, key]) => key);
  expect(keys.length).toBeGreaterThan(40);
  expect(keys.filter((key) => !commands.some(({ path }) => path.join(" ") === key))).toEqual([]);
});
