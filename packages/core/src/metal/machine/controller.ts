/** Advances the machines that a change or a deadline concerns. An installer's and an operator's commands advance their machine themselves. */
import { endorsements, signerPolicies } from "../../identity/signature/state.ts";
import { agents } from "../../cluster/agent/state.ts";
import { artifacts } from "../../workloads/artifact/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { diskPolicies, enrollmentRules, fixedNodes, installProfiles, networks, nodeClasses } from "../objects/state.ts";
import { disruptions } from "../../cluster/disruption/state.ts";
import { imageTokens } from "../image-token/state.ts";
import { changedIds, type Controller, type Wakeup } from "../../kernel/controller.ts";
import type { World } from "../../kernel/world.ts";
import { allMembers, members } from "../../cluster/member/state.ts";
import { advance } from "./advance.ts";
import { AdvanceMachine } from "./commands.ts";
import { MachineTx } from "./transaction.ts";
import { machinesSharing } from "./identity.ts";
import { machines } from "./state.ts";
import { phases, type Phase } from "./transitions.ts";

const declared = [
  enrollmentRules,
  fixedNodes,
  nodeClasses,
  installProfiles,
  diskPolicies,
  networks,
  signerPolicies,
  endorsements,
].map(({ name }) => name);

export const machineController: Controller = {
  name: "machines",
  // Needs no wake-up for `inventory`: the machine's own row names its latest inventory.
  // Needs no wake-up for `setting`: an installer's own request takes a slot, so the limit only words the wait here.
  // Needs no wake-up for `placement`: it only tells whether a drain that begins has instances to move.
  // Late for `cluster`, `fence`, `node-reboot`, `operation-target`, `power`: they give the cluster's id, and tell whether the quorum can
  // spare a member for its rescue.
  watches: [
    machines.name,
    agents.name,
    artifacts.name,
    imageTokens.name,
    volumes.name,
    disruptions.name,
    members.name,
    ...declared,
  ],
  reconcile: (world, wakeup, now) =>
    [...new Set(concerned(world, wakeup))].flatMap((id) => {
      if (world.get(machines, id) === undefined) return [];
      const tx = MachineTx.toRead(world, id, now);
      advance(tx);
      return tx.events.length === 0 ? [] : [AdvanceMachine.of(id, {})];
    }),
};

function concerned(world: World, wakeup: Wakeup): readonly string[] {
  if (world.count(machines) === 0) return [];
  const inPhases = (...some: readonly Phase[]) => some.flatMap((phase) => world.by(machines, "phase", phase).map(({ id }) => id));
  if (wakeup.sweep) return inPhases(...phases);
  const changed = (noun: string) => changedIds(wakeup, noun);
  const isSystem = (digest: string): boolean => world.countBy(installProfiles, "artifact", digest) > 0;
  const isRedeclared = declared.some((noun) => changed(noun).length > 0) || changed(artifacts.name).some(isSystem);
  const own = changed(machines.name).flatMap((id) => world.get(machines, id) ?? []);
  const revoked = changed(imageTokens.name).filter((id) => world.get(imageTokens, id)?.row.revoked === true);
  // These free a name, an address or an identity.
  const isFreed =
    own.length < changed(machines.name).length ||
    own.some(({ row }) => row.phase === "retired" || (row.assignment === null && row.finished !== null)) ||
    changed(agents.name).some(
      (name) => world.get(agents, name)?.row.left !== false && world.countBy(machines, "node", name) === 0,
    );
  // The rescue of a member waits for the quorum and the budget.
  const mayBeSpared = changed(disruptions.name).length + changed(members.name).length > 0 ? allMembers(world) : [];
  return [
    ...mayBeSpared.flatMap(({ name }) => world.by(machines, "node", name).map(({ id }) => id)),
    ...wakeup.due.flatMap(({ noun, id }) => (noun === machines.name ? [id] : [])),
    ...changed(agents.name).flatMap((name) => world.by(machines, "node", name).map(({ id }) => id)),
    ...revoked.flatMap((token) => world.by(machines, "token", token).map(({ id }) => id)),
    // From its first write on, a machine makes a duplicate of any other with its identity.
    ...own.flatMap(({ row }) => (row.serves || row.disks !== "clean" ? machinesSharing(world, row.identity) : [])),
    ...(isRedeclared ? inPhases("inspected", "commissioned", "install-pending", "reprovisioning") : []),
    ...(isFreed ? inPhases("inspected") : []),
    ...(changed("volume").length > 0 ? inPhases("draining", "reprovisioning") : []),
  ];
}
