/**
 * Every command that takes a service, job, workload, deployment or volume resolves its name, and the dashboard and the linter
 * know each such command.
 */
import { kindOfNextWord } from "@aether/core/internal/workloads/names/words";
import { expect, it } from "vitest";
import { nameSlotsOf, type Argument, type CommandSpec, type Flag } from "./base/terminal/command.ts";
import { commands } from "./commands.ts";

const speaksOfName =
  /\b(?:services?|jobs?|workloads?|instances?|deployments?|volumes?|routings?|applications?|things?|WORKLOAD)\b/i;

/** Values that look like such a name and are none, by the reason. */
const exceptions: Readonly<Record<string, RegExp>> = {
  "a name for something new":
    /^(?:init --name|deploy --name|run --name|workload clone name|workload import --name|app rename new)$/,
  "a name within the application of the argument":
    /^(?:app remove --service|app restore --mask-(?:in|with)|import data --volume)$/,
  "a backup holds ids, also of things that the cluster no longer has": /^backup \w+ --only$/,
  "the system of a host": /^(?:rollout \w+ deployment|cluster signature \w+ what)$/,
  "a standalone volume, whose name is its id": /^volume create --snapshot$/,
  "a snapshot or a backup": /^(?:\w+ (?:snapshot remove|revert) snapshot|volume (?:restore|backup show) --backup)$/,
  "a grant holds a name, which no application need have yet": /^app access \w+ name$/,
  "a name of any kind, which the member resolves": /^why thing$/,
  "a volume of a cluster that need not be the current one": /^cluster destroy --confirm-volume$/,
  "a part of secrets' paths, which outlive their application": /^secret env (?:application|--service)$/,
  "a number": /^tenant set --instances$/,
  "a node": /^(?:volume choose node)$/,
};

function looksLikeName(declared: Argument | Flag): boolean {
  if (!("kind" in declared))
    return speaksOfName.test(`${declared.name} ${declared.completion === undefined ? declared.about : ""}`);
  return declared.kind === "text" && speaksOfName.test(`${declared.name} ${declared.placeholder}`.replaceAll("-", " "));
}

const labelOf = ({ path }: CommandSpec, declared: Argument | Flag): string =>
  `${path.join(" ")} ${"kind" in declared ? "--" : ""}${declared.name}`;

it("an argument or flag that takes a name says so, with `completion` or `names`", () => {
  const forgotten = commands.flatMap((command) =>
    [...command.args, ...command.flags]
      .filter((declared) => looksLikeName(declared) && nameSlotsOf(declared).length === 0)
      .map((declared) => labelOf(command, declared)),
  );
  expect(forgotten.filter((label) => !Object.values(exceptions).some((pattern) => pattern.test(label)))).toEqual([]);
});

it("the first argument of a command in a hint is taken for a name exactly if it is one", () => {
  const wrong = commands.flatMap(({ path, args: [first] }) => {
    const [slot] = first === undefined ? [] : nameSlotsOf(first);
    const isWhole = slot !== undefined && (slot.within === undefined || "db".match(slot.within) !== null);
    const found = kindOfNextWord(`see: aether ${path.join(" ")} `);
    const isRight = isWhole ? slot.kinds.some((kind) => kind === found) : found === undefined;
    return isRight || first === undefined ? [] : `${path.join(" ")}: ${found}`;
  });
  expect(wrong).toEqual([]);
});
