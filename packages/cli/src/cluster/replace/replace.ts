/**
 * `aether node replace NODE`: the node keeps its name, and comes back on an empty disk. Its volumes move to other nodes first, or a person
 * gives them up by name. Interrupted, it resumes.
 */
import { clientOf } from "../../base/context/api.ts";
import { withConnection, withContext, type Connection } from "../../base/context/connection.ts";
import type { Context } from "../../base/context/contexts.ts";
import { viewCluster } from "../../base/members/members.ts";
import { nodeNamed, sameNode } from "../../base/members/node-name.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { findMachines } from "../machines/machines-of.ts";
import { electionMs, noteLostVolumes, type Vacating } from "../vacate/steps.ts";

const waitMs = 600_000;
const entranceMs = 90_000;
const noAnswer = "no member tells of its entrance";

export const run: Run = (call, shell) =>
  withConnection(call, shell, async (all) => {
    const { machines } = await findMachines(shell, all);
    const replace = await machines.prepareReplacement(call, shell, all);
    return withContext(await findLivingMembers(all, shell.home, call.arg("node")), async (connection) => {
      const name = await nodeNamed(connection.api, call.arg("node"));
      const progress = follow(shell);
      const withinMs = call.duration("timeout") ?? waitMs;
      const r: Vacating = { call, shell, connection, progress, withinMs, givenUp: [...confirmedVolumes(call)] };
      const { fields, text } = await replace(r, name).finally(() => progress.end());
      await awaitEntrance(r, name);
      await noteLostVolumes(r, name);
      printResult(call, shell, { name, ...fields }, `${name} is on duty on ${text}`);
      return exit.done;
    });
  });

/** People add the new address to their DNS records next. The replacement itself is done, so an entrance that stays closed is only a warning. */
async function awaitEntrance({ connection, shell }: Vacating, name: string): Promise<void> {
  const waiting = { what: `${name} takes visitors`, withinMs: entranceMs };
  const obstacle = await waitFor(waiting, async () => {
    const answer = await orNull(clientOf(connection.api).entrances.list());
    if (answer === null) return { waiting: noAnswer, orElse: noAnswer };
    const entrance = answer.entrances.find(({ node }) => node === name);
    if (entrance === undefined || entrance.state === "serving") return { ready: "" };
    const why = entrance.message || `its entrance is ${entrance.state}`;
    return entrance.state === "failed" ? { ready: why } : { waiting: why, orElse: why };
  });
  if (obstacle !== "") shell.err(`warning: ${name} takes no visitors yet: ${printable(obstacle)}; see: aether ingress list\n`);
}

/** The members that answer, once a quorum holds. The node's own is asked last, because a request to a deleted machine waits for its timeout. */
async function findLivingMembers(all: Connection, home: string, given: string): Promise<Context> {
  const hint = "a node can only be replaced while a quorum holds: aether cluster start; else see docs/handbook/quorum-lost.md";
  const members = await waitFor({ what: "a quorum holds", withinMs: electionMs, everyMs: 250, hint }, async () => {
    const view = await viewCluster(all, home);
    return view.quorum.holds
      ? { ready: view.members }
      : { waiting: `${view.quorum.answering} of ${view.quorum.voters} voters answer` };
  });
  const node = sameNode(given, members);
  const ordered = members.toSorted((a, b) => Number(a.name === node) - Number(b.name === node));
  return { ...all.context, endpoints: ordered.flatMap(({ answers, address }) => (answers && address !== null ? [address] : [])) };
}
