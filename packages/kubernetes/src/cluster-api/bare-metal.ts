/** An AetherMachine's bare-metal machine is a claim in Aether: docs/guides/metal/machine-lifecycle.md. */
import type { MachineShown } from "@aether/core/internal/metal/machine/shapes";
import { ifFound, isRefused, type Aether } from "../aether/client.ts";
import { metalProviderId } from "../base/provider-id.ts";
import { digestOf, marksOf } from "../deployment/marks.ts";
import { readUserData, removeUserData } from "../deployment/user-data.ts";
import type { AetherMachine, MachineSpec } from "../kinds/provider.ts";
import type { Pass } from "../reconcile/controller.ts";
import { Interruption, ready, refusalText, stalled, unknown, working, type Outcome } from "../reconcile/outcome.ts";
import { topic } from "../reconcile/topics.ts";
import { labelsWithin, namesDomain } from "./failure-domains.ts";
import type { MachineWork, Observation } from "./machine-work.ts";

const claimKey = "aether.infra/claim";

type Wanted = NonNullable<MachineSpec["bareMetal"]>;

export async function observeBareMetal(work: MachineWork, wanted: Wanted): Promise<Observation> {
  const { pass } = work;
  const aether = connect(pass);
  const { name } = claimOf(pass.object, aether);
  const found = await findClaimed(pass, aether, name);
  if (found === undefined && pass.object.spec.providerID !== undefined)
    return { outcome: stalled("MachineLost", "its machine was released or retired; delete the Machine") };
  const machine = found ?? (await claim(work, aether, wanted));
  const node = machine.node ?? machine.name;
  // An object that was restored from a file finds its claim, but lacks the finalizer and the annotation.
  await pass.addFinalizer();
  await noteClaim(pass, name);
  const ip = machine.address === null ? [] : [{ type: "InternalIP", address: machine.address } as const];
  return {
    outcome: describe(machine),
    providerID: metalProviderId(node),
    node,
    addresses: [{ type: "Hostname", address: node }, ...ip],
  };
}

async function claim({ pass, machine, prepare }: MachineWork, aether: Aether, wanted: Wanted): Promise<MachineShown> {
  const { name, userData } = claimOf(pass.object, aether);
  const { secretName, domain } = await prepare();
  const inDomain = labelsWithin(domain, wanted.labels, machine);
  const base64 = await readUserData(pass.context.kube, pass.object.metadata.namespace, { name: secretName });
  await noteClaim(pass, name);
  // At each try, so that no data of an earlier try or object is installed. An unchanged value writes nothing.
  await aether.secrets.set(userData, { body: { base64 } });
  const take = (labels = {}) => aether.machineClaims.claim(name, { body: { class: wanted.class, labels, userData } });
  // A domain that the Machine does not name is only a preference: its free machines may lack the labels, or have just been taken.
  await take(inDomain).catch((error: unknown) =>
    domain !== undefined && !namesDomain(machine) && isRefused(error, "conflict")
      ? take(wanted.labels)
      : Promise.reject(error as Error),
  );
  return (await findClaimed(pass, aether, name)) ?? Promise.reject(new Error(`the claim ${name} has ended at once`));
}

/** Before anything is made under that name. */
async function noteClaim(pass: Pass<AetherMachine>, name: string): Promise<void> {
  if (pass.object.metadata.annotations?.[claimKey] !== name)
    await pass.patch({ metadata: { annotations: { [claimKey]: name } } });
}

/** From now on its own machine's events wake the object. One without a machine tries again with a back-off, or each event would wake all. */
async function findClaimed(pass: Pass<AetherMachine>, aether: Aether, name: string): Promise<MachineShown | undefined> {
  const seen = await ifFound(aether.machineClaims.get(name));
  if (seen === undefined) return undefined;
  for (const each of [seen.name, seen.node ?? seen.name]) pass.watch(topic.thing(each));
  // It may have changed before it was watched.
  return ifFound(aether.machineClaims.get(name));
}

/** The finalizer stays until the disks are wiped. */
export async function releaseBareMetal(pass: Pass<AetherMachine>): Promise<Outcome | undefined> {
  if (pass.object.metadata.annotations?.[claimKey] === undefined && pass.object.spec.providerID === undefined)
    return pass.removeFinalizer();
  const aether = connect(pass);
  const { name, userData } = claimOf(pass.object, aether);
  if ((await findClaimed(pass, aether, name)) !== undefined) {
    const refusal = await ifFound(aether.machineClaims.end(name)).then(
      () => undefined,
      (error: unknown) =>
        isRefused(error, "illegal_transition", "conflict") ? refusalText(error) : Promise.reject(error as Error),
    );
    const machine = await ifFound(aether.machineClaims.get(name));
    if (machine !== undefined) return working("Deleting", refusal ?? waitText(machine), { again: 30_000 });
  }
  // A claim that is still under way either has its machine, and keeps the secret in use, or is refused for want of the secret.
  await removeUserData(aether, userData);
  return pass.removeFinalizer();
}

/**
 * A claim has no owner, so its name is its mark. That holds the person, or an object of this name in another cluster of Kubernetes would wipe
 * the machine. The annotation keeps the name through a move and new credentials; one that was copied from another object does not count.
 */
function claimOf({ metadata }: AetherMachine, aether: Aether): { readonly name: string; readonly userData: string } {
  const stem = `${marksOf(metadata, aether.access()).name}-`;
  const noted = metadata.annotations?.[claimKey];
  const name = noted?.startsWith(stem) === true ? noted : stem + digestOf(aether.access().name);
  return { name, userData: `kubernetes/${name}/user-data` };
}

function connect(pass: Pass<AetherMachine>): Aether {
  const aether = pass.connect();
  if (aether.access().tenant !== undefined)
    throw new Interruption(
      stalled("Refused", "a tenant cannot claim machines; give the namespace the credentials of an operator of the cluster"),
    );
  return aether;
}

const waitText = ({ name, phase, waits }: MachineShown): string =>
  `machine ${name} is ${phase}${waits === null ? "" : `, and waits for ${waits.for}; see: ${waits.next}`}`;

function describe(machine: MachineShown): Outcome {
  const { name, phase, link } = machine;
  if (phase === "failed") return stalled("MachineFailed", waitText(machine));
  // Aether's drain moves nothing of Kubernetes, so such a machine serves on.
  if (phase !== "active" && !(phase === "draining" && machine.request === null))
    return working(phase.startsWith("install") ? "Installing" : "Unavailable", waitText(machine));
  return link === "reachable" ? ready("Running") : unknown("NodeLost", `the agent of machine ${name} is not heard`);
}
