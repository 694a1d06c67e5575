/** Claims: a program takes any free machine of a class, has it installed with its own user data, and hands it back wiped. */
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import type { World } from "../../kernel/world.ts";
import { hasLabels } from "../../workloads/pool/state.ts";
import { purposeOf } from "../../workloads/secret/names.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import type { System } from "../objects/objects.ts";
import { resolveClass } from "../objects/state.ts";
import { advance } from "./advance.ts";
import { decided } from "./announce.ts";
import { ClaimMachine, EndMachineClaim } from "./commands.ts";
import { MachineApproved, MachineClaimSet } from "./events.ts";
import { machines, type MachineRow } from "./state.ts";
import { MachineTx } from "./transaction.ts";
import { cancel } from "./verbs.ts";
import { reprovision } from "./wiping-verbs.ts";

/** Each try plans an installation on the leader's thread. */
const triesMax = 100;

export const claimRules = [
  ClaimMachine.decidedBy((world, command, context) => {
    const [held] = world.by(machines, "claim", command.id);
    if (held === undefined) return validateClaim(world, command) ?? claimFree(world, command, context);
    if (held.row.assignment?.class === command.class) return { events: [], answer: { machine: held.id } };
    return reject("conflict", `claim ${command.id} has the machine ${held.id} of another class`, "choose another name");
  }),
  EndMachineClaim.decidedBy((world, { id }, context) => {
    const [held] = world.by(machines, "claim", id);
    if (held === undefined) return noClaim(id);
    const tx = new MachineTx(world, held.id, context);
    advance(tx);
    const { phase, disks, request, claim } = tx.row;
    if (claim === undefined) return decided(tx);
    if (disks === "clean" && phase === "failed") return { events: [...tx.events, MachineClaimSet.of(tx.id, { claim: null })] };
    if (disks === "clean") return cancel(tx);
    if (request?.purpose === "release" || request?.purpose.startsWith("retire") === true) return nothing;
    // A rescue or a reinstallation is a person's work, and is not cut short.
    if ((phase === "active" || phase === "draining") && request === null) return reprovision(tx, "release", { id: tx.id });
    return reject(
      "illegal_transition",
      `machine ${tx.id} is ${phase}, and cannot be wiped now`,
      `see: aether machine show ${tx.id}`,
    );
  }),
];

export const noClaim = (name: string): Rejection =>
  reject("not_found", `no machine has the claim ${JSON.stringify(name.slice(0, 64))}`, "see: aether machine list");

/** It waits for an approval. One that was ever written to must have been wiped. */
export const isFree = ({ phase, claim, disks, boot, clash, approval, consent }: MachineRow): boolean =>
  phase === "commissioned" && disks === "clean" && boot !== null && (claim ?? clash ?? approval ?? consent) === null;

/** The path of the secret that goes with the machine's plan. */
export const userDataOf = (row: MachineRow | undefined): string | undefined =>
  row?.plan?.action === "install" && hasCloudInit(row.plan.system) ? (row.claim?.userData ?? undefined) : undefined;

/** Only the installer gets user data, and no agent. */
export const userDataGrant: SecretGrant = {
  pathsFor: () => [],
  usersOf: (world, path) => world.by(machines, "secret", path).map(({ id }) => `machine ${id}`),
};

const hasCloudInit = (system: System): boolean => system.driver === "image" && system.contents === "cloud-init";

function validateClaim(world: World, { class: name, userData }: typeof ClaimMachine.Type): Rejection | null {
  const resolved = resolveClass(world, name);
  if (typeof resolved === "string") return reject("not_found", resolved, "see: aether fleet list class");
  // The claim's user is root there, and would get the secrets of whatever is placed on the machine.
  if (resolved.nodeClass.runsWorkloads)
    return reject("invalid", `the machines of class ${name} run workloads`, "claim from a class with runs_workloads = false");
  if (userData === undefined) return null;
  if (!hasCloudInit(resolved.profile.system))
    return reject("invalid", `the system of class ${name} takes no user data`, 'give its profile contents = "cloud-init"');
  if (purposeOf(userData) !== undefined)
    return reject("invalid", `secret ${userData} is kept for the members`, "use another folder");
  return sealedAt(world, userData) === undefined
    ? reject("not_found", `there is no secret ${userData}`, "see: aether secret list")
    : null;
}

/** A claim is an approval, so it never overwrites data. It takes only a machine that this approval gives a plan. */
function claimFree(
  world: World,
  { id, class: name, labels = {}, userData }: typeof ClaimMachine.Type,
  context: DecideContext,
): Decision {
  const free = world
    .by(machines, "uses", `class/${name}`)
    .filter(({ row }) => isFree(row) && hasLabels(row.assignment?.labels ?? {}, labels))
    .toSorted((a, b) => a.row.since - b.row.since || a.row.first - b.row.first);
  let obstacle: Rejection | undefined;
  for (const { id: machine } of free.slice(0, triesMax)) {
    const tx = new MachineTx(world, machine, context);
    tx.add(MachineApproved.of(machine, { distinct: false, cluster: tx.cluster }));
    tx.add(MachineClaimSet.of(machine, { claim: { name: id, userData: userData ?? null } }));
    const wait = advance(tx);
    if (tx.row.plan !== null && tx.row.claim !== undefined) return decided(tx, { machine });
    if (wait !== null)
      obstacle ??= reject("conflict", `no machine of class ${name} is free: ${machine} waits for ${wait.for}`, wait.next);
  }
  const among = Object.entries(labels).map(([key, value]) => ` ${key}=${value}`);
  const which = `class ${name}${among.length === 0 ? "" : ` with${among.join("")}`}`;
  return (
    obstacle ?? reject("conflict", `no machine of ${which} is free`, "boot one from the image; its rule must not approve it")
  );
}
