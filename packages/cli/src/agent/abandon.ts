/** `aether agent abandon`: after a recovery, the cluster stops waiting for the agents that have not reported. */
import { randomUUID } from "node:crypto";
import { apiPaths } from "@aether/core/api/client-paths";
import type { GenerationAnswer } from "@aether/core/generation/routes";
import type { Run } from "../shell/command.ts";
import { confirmByName } from "../shell/confirm.ts";
import { counted } from "../shell/counted.ts";
import { exit } from "../shell/failure.ts";
import { printResult } from "../shell/result.ts";
import { renderTable } from "../shell/table.ts";
import { nodeColumns } from "../node/columns.ts";
import { readActiveAgents } from "../node/roster.ts";
import { withAgents } from "../node/with-agents.ts";

const shownMax = 50;

export const run: Run = (call, shell) =>
  withAgents(call, shell, async ({ api, context }) => {
    const { generation, settled } = await api.call<GenerationAnswer>("GET", apiPaths.generation.get);
    const nodes = settled
      ? []
      : (await readActiveAgents(api)).filter(({ agent }) => generation === null || agent?.generation !== generation);
    const result = { generation, unreported: nodes.map(({ name }) => name), abandoned: 0 };
    const listed = (most: number): string =>
      `not reported yet:\n${renderTable(nodeColumns, nodes.slice(0, most), false, shell.columns)}`;
    if (nodes.length === 0 || call.switched("dry-run")) {
      printResult(call, shell, result, nodes.length === 0 ? "the cluster waits for no agent" : listed(nodes.length).trimEnd());
      return exit.done;
    }
    shell.err(listed(shownMax) + (nodes.length > shownMax ? `… and ${nodes.length - shownMax} more; --dry-run shows all\n` : ""));
    const what = `the cluster will go on without knowing what runs on ${counted(nodes.length, "agent")}`;
    await confirmByName(shell, what, context.cluster.name, call.switched("yes"));
    const { answer } = await api.call<{ answer: { abandoned: number } }>("POST", apiPaths.generation.settle, {
      idempotencyKey: randomUUID(),
    });
    const words =
      `no longer waiting for ${counted(answer.abandoned, "agent")}; an agent that returns is still accepted\n` +
      "next: for each box that is gone for good, aether node revoke NODE";
    printResult(call, shell, { ...result, ...answer }, words);
    return exit.done;
  });
