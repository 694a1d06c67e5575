/**
 * `aether node replace NODE` in a cloud. The command empties and drains the node, and orders the replacement. The leader carries that out,
 * also if the command is interrupted, and a second run only follows it. The members check data and quorum again when they take the order.
 */
import { ReplaceInstance, RetryInstance } from "@aether/core/internal/cluster/cloud-instance/commands";
import { mayLive } from "@aether/core/internal/cluster/cloud-instance/transitions";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import type { Command } from "@aether/core/internal/kernel/command";
import { consentTo } from "@aether/core/internal/cluster/consent/commands";
import { clientOf, once, type Api, type CloudInstanceAnswer, type NodeAnswer } from "../../base/context/api.ts";
import { connectContext, type Connection } from "../../base/context/connection.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import { viewCluster } from "../../base/members/members.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { followNode, readNode } from "../../base/members/row.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { machineOfNode, machineText, vendorFailure } from "../cloud/cloud-scale.ts";
import { refreshJournal } from "../cloud/refresh.ts";
import { keepEndpoints } from "../cluster/keep-endpoints.ts";
import { askDrain } from "../../base/members/drain.ts";
import { drainFirst } from "../vacate/drain-first.ts";
import { requireQuorumWithout } from "../vacate/quorum-without.ts";
import {
  catchUpMs,
  confirmRemainingVolumes,
  emptyDisk,
  noteLostVolumes,
  restoreDuty,
  undrain,
  viewWithLeader,
  type Vacating,
} from "../vacate/steps.ts";
import { checkNewMachine } from "./new-machine.ts";

const waitMs = 600_000;
/** A machine that was enrolled this long ago and whose node is still not back may be replaced again. */
const rejoinMs = 120_000;

export async function replaceInCloud(call: Invocation, shell: Shell, all: Connection): Promise<number> {
  if (call.text("host") !== undefined) throw usage("--host is for provider hosts", "in a cloud the leader makes the new machine");
  const r: Vacating = { call, shell, progress: follow(shell), givenUp: [...confirmedVolumes(call)] };
  await followAddresses(r, all);
  const name = await nodeNamed(all.api, call.arg("node"));
  const connection = await connectPast(all, shell, name);
  const { api } = connection;
  try {
    await orderOrResume(r, connection, await readNode(api, name));
    const { node, machine } = await awaitReplacement(r, api, name);
    if (node.member !== 0) await followAddresses(r, connection);
    await noteLostVolumes(r, api, name);
    const { id: instance, size, zone } = machine;
    const result = { name, address: node.address, member: node.member, instance, size, zone };
    printResult(call, shell, result, `${name} is on duty on a new machine: ${size} in ${zone}`);
    return exit.done;
  } finally {
    r.progress.end();
    connection.close();
  }
}

/** Asks the node's own member last, because a request to a deleted machine waits for its timeout. */
async function connectPast(all: Connection, shell: Shell, node: string): Promise<Connection> {
  const { members } = await viewWithLeader(all, shell);
  const ordered = members.toSorted((a, b) => Number(a.name === node) - Number(b.name === node));
  const endpoints = ordered.flatMap(({ answers, address }) => (answers && address !== null ? [address] : []));
  return connectContext({ ...all.context, endpoints });
}

async function orderOrResume(r: Vacating, connection: Connection, node: NodeAnswer): Promise<void> {
  const { api } = connection;
  const { name } = node;
  const machine = await machineOfNode(api, name);
  if (machine === null) {
    const hint = `join another host with \`aether agent token create\`, then: aether node drain ${name}`;
    throw new Failure(exit.rejected, `the cluster has not made the machine of ${name}`, hint);
  }
  if (isUnderWay(node, machine)) {
    r.progress.printLine(`${name} is getting a new machine already`);
    // A member that somebody has drained meanwhile could not rejoin.
    if (node.member !== 0 && machine.state !== "removing") await undrain(api, name);
  } else if (mayLive(machine.state)) await replaceExisting(r, connection, node, machine);
  else {
    if (machine.deleted === undefined) await confirmRemainingVolumes(r, api, name);
    await order(r, api, machine);
  }
  if (machine.held || machine.state === "refused") await submit(api, RetryInstance.of(name, {}));
}

function isUnderWay(node: NodeAnswer, machine: CloudInstanceAnswer): boolean {
  if (machine.replacing === true) return true;
  if (machine.state !== "enrolled") return mayLive(machine.state);
  const isBack = node.duty !== "joining" && node.contact !== "lost" && node.agent?.revoked !== true;
  return !isBack && machine.attempt > 1 && Date.now() - machine.since < rejoinMs;
}

async function replaceExisting(
  r: Vacating,
  connection: Connection,
  node: NodeAnswer,
  machine: CloudInstanceAnswer,
): Promise<void> {
  const { api } = connection;
  const { name } = node;
  const isMember = node.member !== 0;
  if (isMember) await requireSpareMember(connection, r.shell, name);
  const size = await checkNewMachine(r, api, machine);
  await emptyDisk(r, api, node, `deletes the machine of ${name} (${machine.size}) and makes a new one (${size})`);
  try {
    await drainFirst(api, name, r.progress);
    // A member without a working agent has not been drained yet, and may lead.
    if (isMember && node.contact === "reachable") await askDrain(api, name, { reason: "node replace", keepVolumes: true });
    // The node may have got a new volume since the last question.
    await confirmRemainingVolumes(r, api, name);
    await order(r, api, machine);
  } catch (error) {
    await restoreDuty(r, api, node);
    throw error;
  }
}

async function requireSpareMember(connection: Connection, { home }: Shell, name: string): Promise<void> {
  const { size } = await clientOf(connection.api).cluster.get();
  if (size >= 3) return requireQuorumWithout(connection, home, name, catchUpMs);
  const hint = `first: aether cluster scale --members 3; then run this again, and scale back to ${size}`;
  throw new Failure(exit.rejected, `no quorum would hold while ${name} has no machine`, hint);
}

const submit = (api: Api, body: Command) => clientOf(api).cluster.command(once({ body }));

const order = ({ givenUp }: Vacating, api: Api, { node, attempt }: CloudInstanceAnswer) =>
  submit(api, ReplaceInstance.of(node, { attempt, ...consentTo(givenUp) }));

/** Also waits for a member's agent, so that the next replacement can move volumes to this node. */
async function awaitReplacement({ call, progress }: Vacating, api: Api, name: string) {
  const { configuration } = await clientOf(api).cluster.get();
  const withinMs = call.duration("timeout") ?? waitMs;
  const wait = { api, name, what: `${name} is on duty`, withinMs, inform: (text: string) => progress.inform(text) };
  return followNode(wait, async (node) => {
    if (node === null || node.left)
      throw new Failure(exit.failed, `${name} has left the cluster`, `see: aether why node/${name}`);
    const machine = await machineOfNode(api, name);
    if (machine?.held === true) throw heldFailure(machine);
    if (machine?.state !== "enrolled") return { waiting: `${name}: ${machineText(machine)}` };
    if (!isServing(node)) return { waiting: `${name} is joining` };
    const { agent } = node;
    const hasAgent = agent !== undefined && isServing(agent) && !agent.revoked;
    if (memberRolesIn(configuration).agents && !hasAgent) return { waiting: `the agent of ${name} is joining` };
    return { ready: { node, machine } };
  });
}

const isServing = ({ duty, contact }: Pick<NodeAnswer, "duty" | "contact">): boolean =>
  duty === "on-duty" && contact === "reachable";

function heldFailure({ node, fault, fruitless, why }: CloudInstanceAnswer): Failure {
  if (fault !== null) return vendorFailure(node, fault);
  const hint = "correct and apply the cluster file, then run this again; see docs/guides/providers/machines.md";
  return new Failure(exit.failed, `${node} has joined from none of its ${fruitless} new machines: ${why}`, hint);
}

/** Saves the members' addresses. After all members have been replaced, none of the first addresses is left. */
async function followAddresses({ shell, progress }: Vacating, connection: Connection): Promise<void> {
  const folder = clusterFolder(shell.home, connection.context.cluster.name);
  const refresh = async (): Promise<void> => {
    const journal = await readJournal(folder.journal);
    if (journal !== null) await refreshJournal({ shell, folder, connection }, journal);
  };
  try {
    if ((await readJournal(folder.journal)) !== null) await withClusterLock(folder, "node replace", refresh);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    progress.printLine(`note: the vendor was not asked for the members' addresses: ${error.message}`);
  }
  const { members } = await viewCluster(connection, shell.home);
  // The connection may have other endpoints than the saved context, so `keepEndpoints` must compare with the saved one.
  await keepEndpoints(shell, { ...connection.context, endpoints: [] }, members);
}
