/**
 * Ends a member whose cluster was recovered without it. Lost members that come back together have a quorum, and would fence the survivor
 * for its silence. So a member on a machine asks each peer that is not heard whether it is the survivor of a recovery.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { joinedMembers } from "@aether/core/internal/cluster/member/state";
import { exitCodes } from "../base/process/exit-codes.ts";
import { supersededMark, writeRecovered } from "../cluster/recovery/recovered-file.ts";
import { isSuccessorAt } from "../cluster/recovery/successor.ts";
import type { Aetherd } from "./aetherd-process.ts";

const everyMs = 2_000;

export const supersededText =
  "the cluster was recovered without this member; to use this host again: aether cluster host clean HOST";

export async function endWhenSuperseded(daemon: Aetherd): Promise<void> {
  const { dataDir, fleet } = daemon.configuration;
  // A recovery stops the members of a local cluster itself.
  if (fleet === null) return;
  while (!(await findsSuccessor(daemon))) await sleep(everyMs, undefined, { ref: false });
  // The mark keeps the member down at its next boot, when the survivor may be out of reach.
  await writeRecovered(dataDir, supersededMark);
  await daemon.end(exitCodes.removed, supersededText);
}

async function findsSuccessor({ phase, configuration, dialAt, tls }: Aetherd): Promise<boolean> {
  if (phase.kind !== "running") return false;
  const { cluster, node } = configuration;
  const peers = joinedMembers(phase.services.store.world).filter(({ name }) => name !== node.name);
  const silent = peers.filter(({ contact }) => contact === "suspected" || contact === "lost");
  return (await Promise.all(silent.map(({ address }) => isSuccessorAt(dialAt(address), cluster.id, tls.ca)))).includes(true);
}
