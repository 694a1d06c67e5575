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
import type { Connection } from "../../base/context/connection.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import { viewCluster } from "../../base/members/members.ts";
import { followNode, readNode } from "../../base/members/row.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { keepEndpoints } from "../journal/keep-endpoints.ts";
import { askDrain } from "../../base/members/drain.ts";
import type { Replace } from "../provision/machines.ts";
import { requireQuorumWithout } from "../vacate/quorum-without.ts";
import { catchUpMs, confirmRemainingVolumes, undrain, vacate, type Vacating } from "../vacate/steps.ts";
import { machineText } from "./cloud-instances-text.ts";
import { machineOfNode, vendorFailure } from "./cloud-scale.ts";
import { checkNewMachine } from "./new-machine.ts";
import { refreshJournal } from "./refresh.ts";

/** A machine that was enrolled this long ago and whose node is still not back may be replaced again. */
const rejoinMs = 120_000;

export async function prepareReplacement(call: Invocation, shell: Shell, connection: Connection): Promise<Replace> {
  if (call.text("host") !== undefined) throw usage("--host is for provider hosts", "in a cloud the leader makes the new machine");
  await followAddresses(shell, connection);
  return replace;
}

const replace: Replace = async (r, name) => {
  await orderOrResume(r, await readNode(r.connection.api, name));
  const { node, machine } = await awaitReplacement(r, name);
  r.progress.end();
  if (node.member !== 0) await followAddresses(r.shell, r.connection);
  const { id: instance, size, zone } = machine;
  return {
    fields: { address: node.address, member: node.member, instance, size, zone },
    text: `a new machine: ${size} in ${zone}`,
  };
};

async function orderOrResume(r: Vacating, node: NodeAnswer): Promise<void> {
  const { api } = r.connection;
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
  } else if (mayLive(machine.state)) await replaceExisting(r, node, machine);
  else {
    if (machine.deleted === undefined) await confirmRemainingVolumes(r, name);
    await order(r, machine);
  }
  if (machine.held || machine.state === "refused") await submit(api, RetryInstance.of(name, {}));
}

function isUnderWay(node: NodeAnswer, machine: CloudInstanceAnswer): boolean {
  if (machine.replacing === true) return true;
  if (machine.state !== "enrolled") return mayLive(machine.state);
  const isBack = node.duty !== "joining" && node.contact !== "lost" && node.agent?.revoked !== true;
  return !isBack && machine.attempt > 1 && Date.now() - machine.since < rejoinMs;
}

async function replaceExisting(r: Vacating, node: NodeAnswer, machine: CloudInstanceAnswer): Promise<void> {
  const { name } = node;
  const isMember = node.member !== 0;
  if (isMember) await requireSpareMember(r, name);
  const size = await checkNewMachine(r, machine);
  await vacate(r, node, {
    outcome: `deletes the machine of ${name} (${machine.size}) and makes a new one (${size})`,
    afterDrain: async () => {
      // A member without a working agent has not been drained yet, and may lead.
      if (isMember && node.contact === "reachable")
        await askDrain(r.connection.api, name, { reason: "node replace", keepVolumes: true });
    },
    order: () => order(r, machine),
  });
}

async function requireSpareMember({ connection, shell: { home } }: Vacating, name: string): Promise<void> {
  const { size } = await clientOf(connection.api).cluster.get();
  if (size >= 3) return requireQuorumWithout(connection, home, name, catchUpMs);
  const hint = `first: aether cluster scale --members 3; then run this again, and scale back to ${size}`;
  throw new Failure(exit.rejected, `no quorum would hold while ${name} has no machine`, hint);
}

const submit = (api: Api, body: Command) => clientOf(api).cluster.command(once({ body }));

async function order({ connection, givenUp }: Vacating, { node, attempt }: CloudInstanceAnswer): Promise<void> {
  await submit(connection.api, ReplaceInstance.of(node, { attempt, ...consentTo(givenUp) }));
}

/** Also waits for a member's agent, so that the next replacement can move volumes to this node. */
async function awaitReplacement({ connection: { api }, progress, withinMs }: Vacating, name: string) {
  const { configuration } = await clientOf(api).cluster.get();
  const wait = { api, name, what: `${name} is on duty`, withinMs, inform: progress.inform };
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
async function followAddresses(shell: Shell, connection: Connection): Promise<void> {
  const folder = clusterFolder(shell.home, connection.context.cluster.name);
  const refresh = async (): Promise<void> => {
    const journal = await readJournal(folder.journal);
    if (journal !== null) await refreshJournal({ shell, folder, connection }, journal);
  };
  try {
    if ((await readJournal(folder.journal)) !== null) await withClusterLock(folder, "node replace", refresh);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    shell.err(`note: the vendor was not asked for the members' addresses: ${error.message}\n`);
  }
  const { members } = await viewCluster(connection, shell.home);
  // The connection may have other endpoints than the saved context, so `keepEndpoints` must compare with the saved one.
  await keepEndpoints(shell, { ...connection.context, endpoints: [] }, members);
}
