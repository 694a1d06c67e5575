/** `aether fleet enrollment list` and `explain`. */
import type { EnrollmentRule, FixedNode } from "@aether/core/internal/metal/objects/enrollment";
import type { Explanation } from "@aether/core/internal/metal/machine/shapes";
import { clientOf } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withMachine } from "./api.ts";
import { wipesText } from "./text.ts";

interface Declared<S> {
  readonly name: string;
  readonly spec: S;
  readonly machines: number;
  readonly paused?: boolean;
}
type Row = Declared<EnrollmentRule | FixedNode>;

function pairs(value: unknown, path = ""): readonly string[] {
  if (typeof value !== "object" || value === null) return value === undefined ? [] : [`${path}=${JSON.stringify(value)}`];
  return Object.entries(value).flatMap(([key, inner]) => pairs(inner, path === "" ? key : `${path}.${key}`));
}

const matchText = ({ spec }: Row): string =>
  printable(
    pairs("match" in spec ? spec.match : { uuid: spec.uuid, serial: spec.serial, mac: spec.mac }).join(" ") || "every machine",
  );

const columns: readonly Column<Row>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "PRIORITY", cell: ({ spec }) => ("priority" in spec ? String(spec.priority) : "fixed"), right: true },
  { title: "CLASS", cell: ({ spec }) => spec.class },
  { title: "POOL", cell: ({ spec }) => spec.pool, spare: 2 },
  { title: "APPROVAL", cell: ({ spec, paused }) => (paused === true ? "paused" : spec.approval) },
  { title: "MACHINES", cell: ({ machines }) => String(machines), right: true },
  { title: "NODE", cell: ({ name, spec }) => ("name" in spec ? spec.name : name), wide: true },
  { title: "MATCH", cell: matchText, long: "wrap" },
];

export const list: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const read = async <S>(kind: string) =>
      (await clientOf(api).declarations.list(kind)).objects as readonly Declared<unknown>[] as readonly Declared<S>[];
    const [nodes, unsorted] = await Promise.all([read<FixedNode>("nodes"), read<EnrollmentRule>("rules")]);
    const rules = unsorted.toSorted((a, b) => b.spec.priority - a.spec.priority);
    const table = renderTable(columns, [...nodes, ...rules], call.output === "wide", shell.columns).trimEnd();
    if ([...nodes, ...rules].some(({ paused }) => paused))
      shell.err("warning: a restore has paused automatic approvals; to consent again: aether apply FILE\n");
    printResult(
      call,
      shell,
      { nodes, rules },
      nodes.length + rules.length === 0 ? "no rules; to declare some: aether apply FILE" : table,
    );
  });

const verdicts = {
  chosen: "matches, and wins",
  tied: "matches, and ties",
  outranked: "matches, but is outranked",
  "no-match": "does not match",
};

export function explanationText({ machine, rules, chosen, disks, assignment, wipes, held }: Explanation): string {
  const lines = [
    rules.length === 0 ? "there are no rules; to declare some: aether apply FILE" : [],
    rules.flatMap(({ source, name, priority, verdict, checks }) => [
      `${source === "rule" ? `rule ${name} (priority ${priority})` : `fixed node ${name}`} ${verdicts[verdict]}`,
      ...checks.map(
        ({ trait, wanted, found, met }) => `  ${met ? "yes" : "NO "}  ${trait}: wants ${wanted}, has ${found || "nothing"}`,
      ),
    ]),
    chosen === null ? [] : `class ${chosen} was chosen for it, so the rules do not count`,
    disks.length === 0 ? [] : ["", "as its root disk:"],
    disks.flatMap(({ text, against }) => [
      `  ${against.length === 0 ? "yes" : "NO "}  ${text}`,
      ...against.map((why) => `         ${why}`),
    ]),
    "",
    assignment === null
      ? `${machine} is held: ${held}`
      : `${machine} is node ${assignment.node}, class ${assignment.class}, pool ${assignment.pool}`,
    wipes.length === 0 ? [] : ["an installation wipes:", ...wipesText(wipes)],
  ];
  return lines.flat().map(printable).join("\n");
}

export const explain: Run = (call, shell) =>
  withMachine(call, shell, async (api, { name }) => {
    const explanation = await clientOf(api).machines.explain(name);
    printResult(call, shell, explanation, explanationText(explanation));
  });
