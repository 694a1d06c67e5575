/** `aether node replace NODE` on own hosts: this computer installs the node again, as a new member, and removes the old installation. */
import { bookKeys } from "@aether/cloud/internal/contract/derivation";
import type { Installation } from "@aether/cloud/internal/hosts/installations";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import type { JournalNode } from "../../base/home/journal.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";
import type { NodeAnswer } from "../../base/context/api.ts";
import { takeBudgetToReplace, type GiveBack } from "../../base/members/disruption.ts";
import { followNode, readNode } from "../../base/members/row.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { awaitMovedEntrance } from "./moved-entrance.ts";
import { readLastBackups } from "../../storage/volume/disk-stakes.ts";
import { confirmErasure, unconfirmedData } from "./confirm-erasure.ts";
import { HostsCluster } from "./hosts-cluster.ts";
import { nodeOn } from "./placement.ts";
import type { Replace } from "../provision/machines.ts";
import type { Shown } from "../../base/terminal/result.ts";
import { requireQuorumWithout } from "../vacate/quorum-without.ts";
import { catchUpMs, electionMs, undrain, vacate, type Vacating } from "../vacate/steps.ts";

const budgetMs = 600_000;

interface Replacing extends Vacating {
  readonly cluster: HostsCluster;
  /** Reserves the cluster's disruption budget until the command ends, so that no other member is taken down meanwhile. */
  readonly takeBudget: () => Promise<void>;
}

export const replaceOnHosts: Replace = async (r, name) => {
  const open = (): Promise<HostsCluster> => HostsCluster.open(r.connection.context.cluster.name, r.shell, r.progress.inform);
  return withClusterLock((await open()).folder, "node replace", async () => {
    let giveBack: GiveBack = () => Promise.resolve();
    let outcome: "done" | "failed" = "failed";
    const takeBudget = async (): Promise<void> => {
      giveBack = await takeBudgetToReplace(r.connection.api, name, budgetMs);
    };
    try {
      const replaced = await replace({ ...r, takeBudget, keepsSetAside: true, cluster: await open() }, name);
      outcome = "done";
      return replaced;
    } finally {
      await giveBack(outcome);
    }
  });
};

async function replace(r: Replacing, given: string): Promise<Shown> {
  const { cluster, progress, givenUp, withinMs } = r;
  const { api } = r.connection;
  await cluster.refuseOutdated(api);
  const nodeOfHost = cluster.nodes.find((one) => one.host?.name === given);
  if (nodeOfHost !== undefined && !cluster.nodes.some((one) => one.name === given))
    throw new Failure(
      exit.notFound,
      `${given} is a host, and its node is ${nodeOfHost.name}`,
      `aether node replace ${nodeOfHost.name}`,
    );
  const row = await readNode(api, given);
  const { name } = row;
  const node = await placeReplacement(r, row);
  const host = cluster.hostOf(node);
  const { attempt = 1, replaces } = node.host ?? {};
  // Only a node on duty may rejoin.
  await undrain(api, name);
  // Each installation of a node has its own attempt number. Earlier ones on this host are removed now, to make room. Those on other
  // hosts are only marked as abandoned; the last of them is removed below, once the new member is on duty.
  await cluster.vacate(name, (record) => attemptOf(record) !== attempt && record.host === host.name, givenUp);
  await cluster.abandon(name, (record) => attemptOf(record) !== attempt);
  await cluster.bringUp(node, withinMs);
  const wait = { api, name, what: `${name} is on duty`, withinMs, inform: progress.inform };
  const member = await followNode(wait, (now) =>
    now?.duty === "on-duty" && now.member !== replaces ? { ready: now.member } : { waiting: `${name} is joining` },
  );
  await cluster.vacate(name, (record) => attemptOf(record) === attempt - 1, givenUp);
  // This records the new member number and drops `replaces`, which ends the replacement.
  await cluster.place(nodeOn(host, { name, member }, attempt), host);
  const hasMoved = await awaitMovedEntrance(api, { name, from: row.address, to: node.address }, wait.inform);
  if (!hasMoved)
    progress.printLine(`warning: the entrance of ${name} is still listed at its old address; see: aether why ${name}`);
  return { fields: { host: host.name, address: node.address, member }, text: `${host.name}, as member ${member}` };
}

const attemptOf = ({ labels }: Installation): number => Number(labels[bookKeys.attempt]);

/**
 * Chooses the host, asks the user, moves the volumes, drains and stops the node, and writes the new attempt to the journal. Returns the node
 * as the journal has it then. If an interrupted run has got that far, and `--host` names no other host, its choice stands.
 */
async function placeReplacement(r: Replacing, row: NodeAnswer): Promise<JournalNode> {
  const { call, shell, connection, cluster } = r;
  const { name } = row;
  const node = cluster.nodes.find((one) => one.name === name);
  if (node?.host === undefined || row.duty === "shutting-down")
    throw new Failure(
      exit.rejected,
      `${name} is leaving the cluster, or has no host yet`,
      "aether cluster scale --members N adds nodes",
    );
  const old = cluster.hostOf(node);
  const text = call.text("host");
  const named = text === undefined ? [] : [cluster.find(text)];
  const isResumed = node.host.replaces !== undefined && named.every((host) => host === old);
  const requireOthersQuorum = (withinMs: number) => requireQuorumWithout(connection, shell.home, name, withinMs);
  // A resumed run skips this check once the log has replaced the old member.
  if (!isResumed || row.member === node.host.replaces) await requireOthersQuorum(catchUpMs);
  if (isResumed) {
    await confirmReinstallation(r, old, node.host.attempt);
    return node;
  }
  const [host = old] = named.includes(old) ? named : await cluster.choose(1, named, name);
  if (host === old && old.login === null)
    throw new Failure(exit.rejected, `${old.name} has no login to remove ${name} by`, "name another host");
  await cluster.check(connection, [host], call.texts("ignore-check"), name);
  const attempt = node.host.attempt + 1;
  const fresh = nodeOn(host, row, attempt);
  // A node that never joined keeps its number.
  const placed = { ...fresh, host: { ...fresh.host, replaces: row.address === null ? 0 : row.member } };
  await vacate(r, row, {
    outcome: `gives up the disk of ${name} on ${old.name} and reinstalls ${name} on ${host.name}`,
    beforeDrain: async () => {
      if (host === old) await confirmReinstallation(r, old, attempt);
      // Check again, since the prompt may have been open for long.
      await requireOthersQuorum(catchUpMs);
      await r.takeBudget();
    },
    afterDrain: async () => {
      await cluster.service(name, "stop");
      // Only now does it show whether the others reach each other without this node.
      await requireOthersQuorum(electionMs);
    },
    undo: () => cluster.service(name, "start"),
  });
  await cluster.place(placed, host);
  return placed;
}

/** A host that is to get the installation of this attempt must first be erased, also of data that the cluster does not know. */
async function confirmReinstallation(r: Replacing, host: Host, attempt: number): Promise<void> {
  const { instances } = r.cluster;
  const earlier = (await onHosts(() => instances.records())).find((one) => one.host === host.name && attemptOf(one) !== attempt);
  if (earlier === undefined) return;
  const stored = unconfirmedData(await onHosts(() => instances.storedVolumes(earlier)), r.givenUp);
  if (stored.length === 0) return;
  r.progress.end();
  await confirmErasure(r.shell, { host: host.name, stored, lastBackups: await readLastBackups(r.connection.api) }, r.givenUp);
  r.givenUp.push(...stored.map(({ volume }) => volume));
}
