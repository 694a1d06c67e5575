import type { Move, RebalancePlan } from "@aether/core/internal/scheduling/rebalance/routes";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { reasonsText, statusText } from "../../base/placement/text.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { followMigration, startMigration } from "../migration/follow.ts";
import { watch } from "../workload/follow.ts";
import { withWorkloads } from "../workload/with-workloads.ts";

const columns: readonly Column<Move>[] = [
  { title: "INSTANCE", cell: ({ instance }) => instance, long: "cut" },
  { title: "FROM", cell: ({ from }) => from },
  { title: "TO", cell: ({ to }) => to },
  { title: "BIDS", cell: ({ bid, gain }) => `${bid} → ${bid + gain}`, right: true, spare: 1 },
  { title: "GAIN", cell: ({ gain }) => `${gain > 0 ? "+" : ""}${gain}`, right: true },
  { title: "FOR", cell: purposeText },
];

function purposeText({ reason, interrupts, live }: Move): string {
  if (live) return `${reason}; migrates live`;
  return interrupts ? `${reason}; stops first` : reason;
}

/** `aether workload rebalance`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const plan = await readPlan(api, call);
    const { moves, asked, answered, complete } = plan;
    if (answered < asked) shell.err(`note: ${asked - answered} of ${counted(asked, "node")} did not answer\n`);
    if (!complete) shell.err("note: the plan has reached a limit, and more moves may be possible\n");
    const table = renderTable(columns, moves, false, shell.columns);
    if (call.switched("dry-run") || moves.length === 0) {
      printResult(
        call,
        shell,
        { ...plan, moved: [] },
        moves.length === 0 ? `no move gains enough among ${counted(answered, "node")}` : table.trimEnd(),
      );
      return exit.done;
    }
    shell.err(table);
    await confirm(shell, `this moves ${counted(moves.length, "instance")}`, call.switched("yes"));
    const moved = [];
    for (const move of moves)
      moved.push({
        instance: move.instance,
        from: move.from,
        to: await (move.live ? migrate(api, move, shell) : makeMove(api, move, call, shell)),
      });
    printResult(call, shell, { ...plan, moved }, `moved ${counted(moved.length, "instance")}`);
    return exit.done;
  });

async function readPlan(api: Api, call: Invocation): Promise<RebalancePlan> {
  const pool = call.text("pool");
  const spread = call.switched("spread") ? ("all" as const) : undefined;
  const query = { pool, spread, gainMin: call.integer("min-gain"), movesMax: call.integer("max-moves") };
  for (const [flag, most] of [
    ["min-gain", 1_000],
    ["max-moves", 100],
  ] as const) {
    const value = call.integer(flag);
    if (value === undefined) continue;
    if (value < 1 || value > most)
      throw usage(`--${flag} ${value} is not from 1 to ${most}`, "see: aether workload rebalance --help");
  }
  const plan = await clientOf(api).rebalance.plan({ query, timeoutMs: 30_000 });
  if (pool !== undefined && plan.asked === 0)
    throw new Failure(exit.notFound, `no node of pool ${JSON.stringify(pool)} is on duty`, "see: aether pool list");
  return plan;
}

async function migrate(api: Api, { placement, instance, from, to }: Move, shell: Shell): Promise<string> {
  await followMigration(api, await startMigration(api, { placement, to }), instance, shell);
  shell.err(`${instance} has migrated from ${from} to ${to}\n`);
  return to;
}

/** Resolves with the node that has won, once the instance is ready there and has ended on the old one. */
async function makeMove(
  api: Api,
  { placement, workload: name, instance, from }: Move,
  call: Invocation,
  shell: Shell,
): Promise<string> {
  await clientOf(api).workloads.move(placement, once({ body: {} }));
  const givenUp = (why: string) =>
    new Failure(exit.failed, `${why}; no further instance is moved`, `see: aether workload show ${name}`);
  return watch({ api, name, call, shell }, "moved", ({ instances, waiting, desired }, tell) => {
    if (desired === 0) throw givenUp(`${name} was stopped`);
    const own = instances.filter((each) => each.name === instance);
    const next = own.find((each) => each.placement !== placement);
    if (next === undefined)
      return { waiting: `${instance} leaves ${from}${waiting === null ? "" : `; ${reasonsText(waiting)}`}` };
    const status = `${instance} on ${next.node}: ${statusText(next)}`;
    if (next.state === "failed" || next.state === "restarting") throw givenUp(status);
    if (!next.ready || own.length > 1) return { waiting: status };
    tell(`${instance} has moved from ${from} to ${next.node}`);
    return { ready: next.node };
  });
}
