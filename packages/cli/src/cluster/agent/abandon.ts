/** `aether agent abandon`: after a recovery, the cluster stops waiting for the agents that have not reported. */
import { SettleGeneration } from "@aether/core/internal/cluster/generation/commands";
import { generationId } from "@aether/core/internal/cluster/generation/state";
import { consentTo } from "@aether/core/internal/cluster/consent/commands";
import { volumesInDoubt } from "@aether/core/internal/storage/volume/in-doubt";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf, once } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable } from "../../base/terminal/table.ts";
import { nodeColumns } from "../node/columns.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";
import { lookUpFullNames } from "../../base/names/lookup.ts";

const shownMax = 50;

export const run: Run = (call, shell) =>
  withAgents(call, shell, async ({ api, context }) => {
    const { generation, settled } = await clientOf(api).generation.get();
    const nodes = settled
      ? []
      : (await readActiveAgents(api)).filter(({ agent }) => generation === null || agent?.generation !== generation);
    const unreported = nodes.map(({ name }) => name);
    const volumes = nodes.length === 0 ? [] : volumesInDoubt((await allItems(api, volumesRoute, {})).items, unreported);
    const result = { generation, unreported, abandoned: 0, ...(volumes.length > 0 && { volumesInDoubt: volumes }) };
    const names = volumes.map(await lookUpFullNames(api, "volume", volumes));
    const listed = (most: number): string =>
      `not reported yet:\n${renderTable(nodeColumns, nodes.slice(0, most), false, shell.columns)}` +
      (volumes.length === 0 ? "" : `one of them may have newer data of: ${someOf(names, most)}\n`);
    if (nodes.length === 0 || call.switched("dry-run")) {
      printResult(call, shell, result, nodes.length === 0 ? "the cluster waits for no agent" : listed(nodes.length).trimEnd());
      return exit.done;
    }
    shell.err(listed(shownMax) + (nodes.length > shownMax ? `… and ${nodes.length - shownMax} more; --dry-run shows all\n` : ""));
    const doubt = volumes.length === 0 ? "" : `, and start ${counted(volumes.length, "volume")} from data that may be old`;
    const what = `the cluster will go on without knowing what runs on ${counted(nodes.length, "agent")}${doubt}`;
    const unconfirmed = volumes.filter((id) => !confirmedVolumes(call).includes(id));
    if (unconfirmed.length > 0 && !shell.inIsTerminal)
      throw new Failure(exit.rejected, what, `if that is what you want, add --yes --confirm-volume ${names.join(",")}`);
    // `--yes` names no volume, so it does not agree to old data.
    await confirmByName(shell, what, context.cluster.name, call.switched("yes") && unconfirmed.length === 0);
    const written = await clientOf(api).cluster.command(once({ body: SettleGeneration.of(generationId, consentTo(volumes)) }));
    const answer = written.answer as { readonly abandoned: number };
    const words =
      `no longer waiting for ${counted(answer.abandoned, "agent")}; an agent that returns is still accepted\n` +
      "next: for each host that is gone for good, aether node revoke NODE";
    printResult(call, shell, { ...result, ...answer }, words);
    return exit.done;
  });
