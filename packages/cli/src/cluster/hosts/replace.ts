/**
 * `aether node replace NODE` on own hosts: the node keeps its name, and comes back as a new member on an empty disk. Its volumes move to other nodes
 * first, or a person gives them up by name. Interrupted, it resumes.
 */
import { bookKeys } from "@aether/cloud/internal/contract/derivation";
import type { Installation } from "@aether/cloud/internal/hosts/installations";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import type { JournalNode } from "../../base/home/journal.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import type { ClusterView } from "../../base/members/members.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";
import type { Api, NodeAnswer } from "../../base/context/api.ts";
import { connectContext, type Connection } from "../../base/context/connection.ts";
import { takeBudgetToReplace, type GiveBack } from "../../base/members/disruption.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { followNode, readNode } from "../../base/members/row.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { awaitMovedEntrance } from "./moved-entrance.ts";
import { readLastBackups } from "../../storage/volume/disk-stakes.ts";
import { confirmErasure, unconfirmedData } from "./confirm-erasure.ts";
import { HostsCluster } from "./hosts-cluster.ts";
import { nodeOn } from "./placement.ts";
import { drainFirst } from "../vacate/drain-first.ts";
import { requireQuorumWithout } from "../vacate/quorum-without.ts";
import {
  catchUpMs,
  confirmRemainingVolumes,
  electionMs,
  emptyDisk,
  noteLostVolumes,
  restoreDuty,
  undrain,
  viewWithLeader,
  type Vacating,
} from "../vacate/steps.ts";

const waitMs = 600_000;

interface Replacing extends Vacating {
  readonly cluster: HostsCluster;
  readonly view: ClusterView;
  /** Reserves the cluster's disruption budget until the command ends, so that no other member is taken down meanwhile. */
  readonly takeBudget: (node: string) => Promise<void>;
}

export async function replaceOnHosts(call: Invocation, shell: Shell, all: Connection): Promise<number> {
  const progress = follow(shell);
  const open = (): Promise<HostsCluster> => HostsCluster.open(all.context.cluster.name, shell, (text) => progress.inform(text));
  try {
    const done = await withClusterLock((await open()).folder, "node replace", async () => {
      const view = await viewWithLeader(all, shell);
      const endpoints = view.members.flatMap(({ answers, address }) => (answers && address !== null ? [address] : []));
      const living = await connectContext({ ...all.context, endpoints });
      let giveBack: GiveBack = () => Promise.resolve();
      let outcome: "done" | "failed" = "failed";
      const takeBudget = async (node: string) => void (giveBack = await takeBudgetToReplace(living.api, node, waitMs));
      try {
        const givenUp = [...confirmedVolumes(call)];
        const replacing = { call, shell, progress, view, takeBudget, givenUp, keepsSetAside: true, cluster: await open() };
        const replaced = await replace(replacing, living);
        outcome = "done";
        return replaced;
      } finally {
        await giveBack(outcome);
        living.close();
      }
    });
    progress.end();
    printResult(call, shell, done, `${done.name} is on duty on ${done.host}, as member ${done.member}`);
    return exit.done;
  } finally {
    progress.end();
  }
}

async function replace(r: Replacing, connection: Connection) {
  const { api } = connection;
  const { call, cluster, progress, givenUp } = r;
  const withinMs = call.duration("timeout") ?? waitMs;
  await cluster.refuseOutdated(api);
  const given = await nodeNamed(api, call.arg("node"));
  const nodeOfHost = cluster.nodes.find((one) => one.host?.name === given);
  if (nodeOfHost !== undefined && !cluster.nodes.some((one) => one.name === given))
    throw new Failure(
      exit.notFound,
      `${given} is a host, and its node is ${nodeOfHost.name}`,
      `aether node replace ${nodeOfHost.name}`,
    );
  const row = await readNode(api, given);
  const { name } = row;
  const node = await placeReplacement(r, connection, row);
  const host = cluster.hostOf(node);
  const { attempt = 1, replaces } = node.host ?? {};
  // Only a node on duty may rejoin.
  await undrain(api, name);
  // Each installation of a node has its own attempt number. Earlier ones on this host are removed now, to make room. Those on other
  // hosts are only marked as abandoned; the last of them is removed below, once the new member is on duty.
  await cluster.vacate(name, (record) => attemptOf(record) !== attempt && record.host === host.name, givenUp);
  await cluster.abandon(name, (record) => attemptOf(record) !== attempt);
  await cluster.bringUp(node, withinMs);
  const wait = { api, name, what: `${name} is on duty`, withinMs, inform: (text: string) => progress.inform(text) };
  const member = await followNode(wait, (now) =>
    now?.duty === "on-duty" && now.member !== replaces ? { ready: now.member } : { waiting: `${name} is joining` },
  );
  await cluster.vacate(name, (record) => attemptOf(record) === attempt - 1, givenUp);
  // This records the new member number and drops `replaces`, which ends the replacement.
  await cluster.place(nodeOn(host, { name, member }, attempt), host);
  const hasMoved = await awaitMovedEntrance(api, { name, from: row.address, to: node.address }, wait.inform);
  await noteLostVolumes(r, api, name);
  if (!hasMoved) r.shell.err(`warning: the entrance of ${name} is still listed at its old address; see: aether why ${name}\n`);
  return { name, host: host.name, address: node.address, member };
}

const attemptOf = ({ labels }: Installation): number => Number(labels[bookKeys.attempt]);

/**
 * Chooses the host, asks the user, moves the volumes, drains and stops the node, and writes the new attempt to the journal. Returns the node
 * as the journal has it then. If an interrupted run has got that far, and `--host` names no other host, its choice stands.
 */
async function placeReplacement(r: Replacing, connection: Connection, row: NodeAnswer): Promise<JournalNode> {
  const { call, shell, cluster, view, takeBudget } = r;
  const { api } = connection;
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
  const others = view.members.filter((member) => member.answers && member.name !== name);
  const requireOthersQuorum = (withinMs: number) => requireQuorumWithout(connection, shell.home, name, withinMs);
  // A resumed run skips this check once the log has replaced the old member.
  if (!isResumed || row.member === node.host.replaces) await requireOthersQuorum(catchUpMs);
  if (isResumed) {
    await confirmReinstallation(r, api, old, node.host.attempt);
    return node;
  }
  const [host = old] = named.includes(old) ? named : await cluster.choose(1, named, name);
  if (host === old && old.login === null)
    throw new Failure(exit.rejected, `${old.name} has no login to remove ${name} by`, "name another host");
  await cluster.check(
    connection.api,
    [host],
    others.map((member) => member.name),
    call.texts("ignore-check"),
  );
  await emptyDisk(r, api, row, `gives up the disk of ${name} on ${old.name} and reinstalls ${name} on ${host.name}`);
  try {
    if (host === old) await confirmReinstallation(r, api, old, node.host.attempt + 1);
    // Check again, since the prompt may have been open for long.
    await requireOthersQuorum(catchUpMs);
    await takeBudget(name);
  } catch (error) {
    await restoreDuty(r, api, row);
    throw error;
  }
  await takeOutOfService(r, connection, row);
  const fresh = nodeOn(host, row, node.host.attempt + 1);
  // A node that never joined keeps its number.
  const placed = { ...fresh, host: { ...fresh.host, replaces: row.address === null ? 0 : row.member } };
  await cluster.place(placed, host);
  return placed;
}

/** Drains the node and stops its daemon. If that fails, the node gets back the duty that `row` has. */
async function takeOutOfService(r: Replacing, connection: Connection, row: NodeAnswer): Promise<void> {
  const { api } = connection;
  const { name } = row;
  try {
    await drainFirst(api, name, r.progress);
    await r.cluster.service(name, "stop");
    // Only now does it show whether the others reach each other without this node.
    await requireQuorumWithout(connection, r.shell.home, name, electionMs);
    // The node may have got a new volume since the last question.
    await confirmRemainingVolumes(r, api, name);
  } catch (error) {
    await r.cluster.service(name, "start");
    await restoreDuty(r, api, row);
    throw error;
  }
}

/** A host that is to get the installation of this attempt must first be erased, also of data that the cluster does not know. */
async function confirmReinstallation(r: Replacing, api: Api, host: Host, attempt: number): Promise<void> {
  const { instances } = r.cluster;
  const earlier = (await onHosts(() => instances.records())).find((one) => one.host === host.name && attemptOf(one) !== attempt);
  if (earlier === undefined) return;
  const stored = unconfirmedData(await onHosts(() => instances.storedVolumes(earlier)), r.givenUp);
  if (stored.length === 0) return;
  r.progress.end();
  await confirmErasure(r.shell, { host: host.name, stored, lastBackups: await readLastBackups(api) }, r.givenUp);
  r.givenUp.push(...stored.map(({ volume }) => volume));
}
