/** The people of a run with machines: one who declares the fleet and gives orders at random, and one who does what the cluster asks for. */
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { DrainAgent, UndrainAgent } from "@aether/core/internal/cluster/agent/commands";
import { TagArtifact } from "@aether/core/internal/workloads/artifact/commands";
import { artifacts } from "@aether/core/internal/workloads/artifact/state";
import { enrollmentRules } from "@aether/core/internal/metal/objects/state";
import { ApplyFleet } from "@aether/core/internal/metal/fleet-file/commands";
import { planFleet } from "@aether/core/internal/metal/fleet-file/plan";
import { fleetIn } from "@aether/core/internal/metal/fleet-file/testing/files";
import { CreateImageToken } from "@aether/core/internal/metal/image-token/commands";
import { imageTokens } from "@aether/core/internal/metal/image-token/state";
import type { Command } from "@aether/core/internal/kernel/command";
import * as verbs from "@aether/core/internal/metal/machine/commands";
import { slotsSetting } from "@aether/core/internal/metal/machine/limits";
import type { MachineShown } from "@aether/core/internal/metal/machine/shapes";
import { machines } from "@aether/core/internal/metal/machine/state";
import { SetSetting } from "@aether/core/internal/cluster/setting/commands";
import { settings } from "@aether/core/internal/cluster/setting/state";
import { secretHash } from "@aether/node/internal/agent/link/keys";
import type { Computer, Lab } from "./computer.ts";

const digest = `sha256:${"d".repeat(64)}`;
const fleet = `
[networks.lab]
static = { subnet = "10.0.0.0/24", first = "10.0.0.100", last = "10.0.0.119" }
[disk_policies.ssd]
root = { rotational = false }
[profiles.debian]
system = { driver = "image", artifact = "debian:12" }
disk_policy = "ssd"
network = "lab"
[classes.worker]
profile = "debian"
[rules.lab]
class = "worker"
name = "worker-{n}"
approval = "automatic"
`;
/** The agents of installed machines make no bids, so in a run with workloads they get a pool of their own. */
const fleets = { alone: fleetIn(fleet), besideWorkloads: fleetIn(`${fleet}pool = "metal"\n[pools.metal]\n`) };
const forced = { force: true, reason: "it does not answer" };

/**
 * Orders the first of these that is missing: the limit of concurrent installations, the system's artifact, the fleet, the boot image's
 * token. True when all exist.
 */
export function declare({ scene: { cluster, rows }, plan, token, uses }: Lab): boolean {
  const hash = secretHash(token);
  const missing = (command: Command): boolean => (cluster.order(command), false);
  if (rows.get(settings, slotsSetting) === undefined) return missing(SetSetting.of(slotsSetting, { value: plan.slots }));
  const leader = cluster.leader()?.node;
  if (rows.get(artifacts, digest) === undefined) {
    // Only a member may tag an artifact. No bytes are stored, and `heldAt` lies in the year 9999, so that the command never comes too late.
    const tag = { name: "debian", version: "12", file: "system.tar", temporary: false };
    const command = TagArtifact.of(digest, { bytes: 1, tag, by: "operator:ops", heldAt: 253_402_300_799_000 });
    if (leader !== undefined)
      cluster.call(leader, { command, actor: { name: leader.name, role: "member" }, request: null }, () => undefined);
    return false;
  }
  const objects = cluster.plan.workloads === undefined ? fleets.alone : fleets.besideWorkloads;
  if (rows.count(enrollmentRules) === 0)
    return missing(ApplyFleet.of("fleet", { objects, prune: false, revision: planFleet(rows, objects, false).revision }));
  return (
    rows.get(imageTokens, tokenIdOf(hash)) !== undefined ||
    missing(CreateImageToken.of(tokenIdOf(hash), { hash, uses, ttlMs: 3_600_000 }))
  );
}

/** Gives random orders about random machines until the faults end, whether or not they make sense. */
export function operate({ scene, plan }: Lab): void {
  const draw = scene.cluster.stream("machines/operator");
  scene.repeat("machine orders", plan.ordersPerS, () => {
    const all = [...scene.rows.all(machines)].toSorted((a, b) => (a.id < b.id ? -1 : 1));
    if (all.length === 0) return;
    const { id, row } = draw.pick(all);
    const node = row.assignment?.node ?? id;
    const force = draw.chance(0.3) ? forced : {};
    const rare = [
      verbs.RetireMachine.of(id, { ...force, keepDisks: draw.chance(0.5), reason: "sold" }),
      verbs.FailMachine.of(id, { reason: "it smokes" }),
      verbs.ForgetMachine.of(id, {}),
      verbs.InspectMachine.of(id, {}),
    ];
    const usual = [
      verbs.ApproveMachine.of(id, {}),
      verbs.InstallMachine.of(id, force),
      verbs.ReinstallMachine.of(id, force),
      verbs.ReinstallMachine.of(id, force),
      verbs.ReleaseMachine.of(id, force),
      verbs.RescueMachine.of(id, force),
      verbs.EndMachineRescue.of(id, {}),
      verbs.CancelMachine.of(id, {}),
      DrainAgent.of(node, {}),
      UndrainAgent.of(node, {}),
    ];
    scene.cluster.order(draw.pick<Command>(draw.chance(0.15) ? rare : usual));
  });
}

/** Does what the cluster's hint for this machine (`waits.next`) says, and reinstalls a lost node whose disk is gone. */
export function follow(
  { scene: { cluster } }: Lab,
  { name, node, waits, system, phase, link }: MachineShown,
  computer: Computer,
): void {
  const verb = /^aether (?:machine|node) ([a-z]+)/.exec(waits?.next ?? "")?.[1];
  const bootImage = (): void => void (computer.runs === "system" && computer.reboot("is booted from the stick", "installer"));
  if (waits?.for.includes("boot the image") === true) return bootImage();
  const hasSystem = system !== null && computer.box.system?.file.plan === system.plan;
  if (phase === "active" && link === "lost" && !hasSystem) return cluster.order(verbs.ReinstallMachine.of(name, forced));
  // This hint names a way out, which is not needed: the computer has its system, and will boot it.
  if (waits?.for.startsWith("it to boot from its disk") === true && hasSystem) return;
  const order = {
    approve: verbs.ApproveMachine.of(name, {}),
    inspect: verbs.InspectMachine.of(name, {}),
    install: verbs.InstallMachine.of(name, forced),
    reinstall: verbs.ReinstallMachine.of(name, forced),
    release: verbs.ReleaseMachine.of(name, forced),
    retire: verbs.RetireMachine.of(name, { ...forced, keepDisks: true }),
    rescue: waits?.next.endsWith("--end") === true ? verbs.EndMachineRescue.of(name, {}) : verbs.RescueMachine.of(name, forced),
    undrain: UndrainAgent.of(node ?? name, {}),
  }[verb ?? ""];
  if (order !== undefined) cluster.order(order);
}
