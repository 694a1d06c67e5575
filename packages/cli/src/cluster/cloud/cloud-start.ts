/** The step "start nodes" in a cloud: machines run, have an address, are told who they are, and answer as daemons. */
import { minutes } from "effect/Duration";
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import { reachableAt } from "@aether/cloud/internal/contract/machine";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { parseAddress } from "@aether/core/internal/kernel/address";
import type { Joins } from "@aether/node/internal/cluster/enrollment/joins";
import { enroll, EnrollmentFailed } from "@aether/node/internal/cluster/enrollment/provisioner";
import { contextFor, type Identity } from "../provision/identity.ts";
import { dialOf, type JournalNode } from "../../base/home/journal.ts";
import { caFile } from "../../base/pki/pki.ts";
import { awaitNodes } from "../provision/provision.ts";
import type { Bootstrap, Did } from "../provision/steps.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { saveContext } from "../../base/context/contexts.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { writeMachine } from "./journal-machine.ts";
import { listedMachines } from "./listed-machines.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { sendProgram } from "./send-program.ts";

const runWithin = minutes(10);
const addressEveryMs = 2_000;
/** Longer than any vendor's lists are known to lag. */
const listedWithinMs = 60_000;

/** Each machine is dialled by this computer: nothing of it needs to reach out. */
export async function startMachines(b: Bootstrap, decided: Identity, joins: Joins): Promise<Did<Identity>> {
  const { formed } = b.steps.journal;
  const instances = await learnAddresses(b, decided);
  const identity = await refreshIdentity(b, decided);
  let enrolled = 0;
  if (!formed) {
    if (b.plan.cloud?.bundleUrl === null) await sendProgram(b, instances);
    const seeds = identity.nodes.map(({ name, member, address }) => ({ name, member, address }));
    const waiting = new Set(identity.nodes.map(({ name }) => name));
    await sideBySide(identity.nodes, async (node) => {
      b.steps.inform(`enrolling ${[...waiting].join(", ")}`);
      if ((await enrollNode(b, joins, node, seeds)) === "enrolled") enrolled += 1;
      waiting.delete(node.name);
    });
  }
  const inform = (text: string): void => b.steps.inform(text);
  await awaitNodes(b.provider, identity.nodes, { context: identity.context, withinMs: b.waitMs, inform });
  const words = enrolled === 0 ? "" : `, ${enrolled} enrolled`;
  return { result: identity, detail: `answers from ${counted(identity.nodes.length, "daemon")}${words}` };
}

/** Enrolling tells a new machine which node it is, and who its peers are. */
async function enrollNode(b: Bootstrap, joins: Joins, node: JournalNode, seeds: Parameters<Joins["identityOf"]>[0]["seeds"]) {
  const { name, member, address } = node;
  const joinFile = joins.joinFileOf({ node: name, attempt: node.machine?.attempt ?? 1 });
  const identity = joins.identityOf({ node: name, member, advertise: address, seeds });
  try {
    return await enroll({ address: dialOf(node), joinFile, identity, withinMs: b.waitMs });
  } catch (error) {
    if (!(error instanceof EnrollmentFailed)) throw error;
    throw new Failure(error.fault === "unreachable" ? exit.notReady : exit.failed, error.message, hints[error.fault]);
  }
}

const hints: Readonly<Record<EnrollmentFailed["fault"], string>> = {
  unreachable:
    "is node_port open to this computer in the firewall, and does the daemon run? See: aether node ssh NODE -- sudo journalctl -u aetherd",
  impostor: "something else answers at that address; look at the machine in the vendor's console",
  otherNode: "two nodes were given one address; look at the machines in the vendor's console",
  refused: "the machine runs another version of Aether than this command; look at bundle_url",
};

/** Powers on what is off, waits for the rest, and writes down where each one is. */
async function learnAddresses(b: Bootstrap, identity: Identity): Promise<readonly Instance[]> {
  const labels = { ...clusterLabels(b.plan.name), [labelKeys.clusterId]: b.steps.journal.ownerId ?? identity.clusterId };
  const names = identity.nodes.map(({ name }) => name);
  const listing = { list: () => provider(b.provider.compute.list(labels)), inform: (text: string) => b.steps.inform(text) };
  const byNode = await listedMachines(names, listing, listedWithinMs);
  const missing = names.find((name) => !byNode.has(name));
  if (missing !== undefined) throw machineGone(missing);
  const waiting = new Set(identity.nodes.map(({ name }) => name));
  return sideBySide([...identity.nodes.entries()], async ([at, node]) => {
    const instance = byNode.get(node.name);
    if (instance === undefined) throw machineGone(node.name);
    b.steps.inform(`waiting until ${[...waiting].join(", ")} run`);
    if (instance.state === "stopped") await provider(b.provider.compute.power(instance.id, "start"));
    const running =
      instance.state === "running"
        ? instance
        : await provider(b.provider.compute.awaitState(instance.id, ["running"], runWithin));
    const placed = await withAddress(b, running);
    waiting.delete(node.name);
    const place = parseAddress(placed.address);
    if (place === null) throw new Error(`${placed.name} runs at ${placed.address}, which is no address`);
    const now = { instance: placed.id, dial: reachableAt(placed, place.port), address: placed.address };
    const before = { instance: node.machine?.instance, dial: node.machine?.dial, address: node.address };
    if (JSON.stringify(before) !== JSON.stringify(now)) await writeMachine(b, at, now);
    return placed;
  });
}

/** Waits for the machine's address, which some vendors assign only shortly after it runs. */
const withAddress = (b: Bootstrap, instance: Instance): Promise<Instance> => {
  if (instance.address !== "") return Promise.resolve(instance);
  const what = `${instance.name} has an address`;
  return waitFor({ what, withinMs: b.waitMs, everyMs: addressEveryMs, inform: (text) => b.steps.inform(text) }, async () => {
    const now = await provider(b.provider.compute.get(instance.id));
    return now.address === "" ? { waiting: `${instance.name} has no address yet` } : { ready: now };
  });
};

const machineGone = (node: string): Failure =>
  new Failure(
    exit.failed,
    `the machine of ${node} is gone`,
    "in a cluster that is ready its leader makes another, with heal_after; one that is not can only be destroyed and made again",
  );

/** Reads the nodes from the journal again, now that they have addresses, and saves the context with those addresses as the current one. */
async function refreshIdentity(b: Bootstrap, { clusterId }: Identity): Promise<Identity> {
  const { journal } = b.steps;
  const { pki } = b.folder;
  const context = contextFor(journal, { folder: pki, caFile: caFile(pki), clusterId });
  await saveContext(b.shell.home, context, true);
  return { clusterId, nodes: journal.identity?.nodes ?? [], context };
}
