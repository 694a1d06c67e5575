/** `aether node top [NODE]`: the newest samples, which the members hold in memory. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Sample } from "@aether/core/internal/cluster/agent/routes";
import { samplesMax } from "@aether/core/internal/cluster/agent/sample-limit";
import { isOutage } from "../../base/context/https-api.ts";
import { clientOf, type Api, type NodeAnswer } from "../../base/context/api.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { readNode } from "../../base/members/row.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { clearScreen, rowsOnScreen } from "../../base/terminal/screen.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable } from "../../base/terminal/table.ts";
import { parseNodeFilter, readActiveAgents } from "../../base/nodes/roster.ts";
import { showHistory } from "./top-history.ts";
import { renderSample, sortedBy, topColumns, type TopRow } from "./top-text.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";

const everyMs = 5_000;
/** A member that hangs delays each request by a second. */
const requestsAtOnce = 4;

export const run: Run = (call, shell) =>
  (call.switched("history") || call.text("since") !== undefined ? showHistory : showNewest)(call, shell);

const showNewest: Run = (call, shell) =>
  withAgents(call, shell, async ({ api }) => {
    const refresh = async (): Promise<void> => {
      const rows = await withSamples(api, await chosenNodes(api, call));
      shell.out(render(sortedBy(rows, call.text("sort") ?? "cpu"), call, shell));
      await shell.drained();
    };
    await refresh();
    while (call.switched("watch")) {
      await sleep(everyMs);
      await refresh().catch((error: unknown) => {
        if (!isOutage(error)) throw error;
        shell.err(`note: ${error.message}; still trying\n`);
      });
    }
    return exit.done;
  });

async function chosenNodes(api: Api, call: Invocation): Promise<readonly NodeAnswer[]> {
  const given = call.args["node"];
  if (given === undefined) return readActiveAgents(api, parseNodeFilter(call, "agent"));
  const node = await readNode(api, await nodeNamed(api, given));
  if (node.agent?.left === false && !node.agent.revoked) return [node];
  throw new Failure(exit.notFound, `node ${node.name} has no agent that could measure it`, `aether node show ${node.name}`);
}

async function withSamples(api: Api, nodes: readonly NodeAnswer[]): Promise<readonly TopRow[]> {
  const names = nodes.map(({ name }) => name);
  const found = new Map<string, Sample>();
  const readPages = async (): Promise<void> => {
    while (names.length > 0) {
      for (const sample of (await clientOf(api).agents.telemetry({ query: { names: names.splice(-samplesMax).join(",") } }))
        .samples)
        found.set(sample.name, sample);
    }
  };
  await Promise.all(Array.from({ length: requestsAtOnce }, readPages));
  return nodes.map(({ name, agent }) => ({
    name,
    contact: agent?.contact ?? "unknown",
    ageMs: null,
    telemetry: null,
    ...found.get(name),
  }));
}

function render(rows: readonly TopRow[], call: Invocation, shell: Shell): string {
  if (call.output === "json") return `${JSON.stringify({ nodes: rows })}\n`;
  const redraws = call.switched("watch") && shell.outIsTerminal;
  const start = redraws ? clearScreen : "";
  const [first] = rows;
  if (first === undefined) return `${start}no agents found; to add one: aether agent token create\n`;
  if (call.args["node"] !== undefined) return start + renderSample(first, shell.paint);
  const shown = redraws ? rows.slice(0, rowsOnScreen(shell)) : rows;
  const more = shown.length === rows.length ? "" : `… and ${counted(rows.length - shown.length, "more node")}\n`;
  return start + renderTable(topColumns(shell.paint), shown, call.output === "wide", shell.columns) + more;
}
