/** How a log sink is doing, by what the agents report. An agent reports only a sink that is in trouble. */
import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import type { World } from "../../kernel/world.ts";
import { sinkStates } from "../sink/limits.ts";
import { LogSinkSpec } from "./events.ts";
import type { LogSinkRow } from "./state.ts";

const namedMax = 10;

/** `names` has the first ten. */
const Nodes = Schema.Struct({ count: Count, names: Schema.Array(Schema.String) });
export type Nodes = typeof Nodes.Type;

export const LogSinkAnswer = named(
  "LogSink",
  Schema.Struct({
    name: Schema.String,
    ...LogSinkSpec.fields,
    state: Schema.Literals(sinkStates),
    /** Of the first node that has one. */
    fault: Schema.NullOr(Schema.String),
    /** The nodes on which lines wait, with those that lag. */
    behind: Nodes,
    lagging: Nodes,
    /** The nodes of which it has missed lines within the last day. */
    gaps: Nodes,
    /** Always empty. The command of the previous release reads it. */
    outdated: Nodes,
  }),
);
export type LogSinkAnswer = typeof LogSinkAnswer.Type;

export function showLogSink(world: World, name: string, { spec, created }: LogSinkRow): LogSinkAnswer {
  const reports = world
    .by(agents, "has", "log-sink-trouble")
    .flatMap(({ id, row }) => (row.report?.state.logSinks ?? []).map((report) => ({ ...report, id })))
    .filter((report) => report.name === name && report.created === created)
    .toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const behind = reports.filter(({ state }) => state !== "current");
  const lagging = reports.filter(({ state }) => state === "lagging");
  const [worst] = [...lagging, ...behind];
  return {
    name,
    ...spec,
    state: worst?.state ?? "current",
    fault: behind.find(({ fault }) => fault !== null)?.fault ?? null,
    behind: summarise(behind),
    lagging: summarise(lagging),
    gaps: summarise(reports.filter(({ hasGap }) => hasGap)),
    outdated: summarise([]),
  };
}

function summarise(nodes: readonly { readonly id: string }[]): Nodes {
  const names = nodes.map(({ id }) => id).toSorted();
  return { count: names.length, names: names.slice(0, namedMax) };
}
