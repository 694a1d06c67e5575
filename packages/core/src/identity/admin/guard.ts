/**
 * What only an admin may do once a cluster has signers: all that leads to a member's machine, or to becoming an admin
 * (docs/internals/identity.md). It looks at events and not at commands, so that it also holds for fleet files and restores.
 */
import { AgentLabelled } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { InstanceAdopted } from "../../cluster/cloud-instance/events.ts";
import { isAdmin, isRestricted, notAdmin, operatorOf } from "../../cluster/cluster/access.ts";
import { ClusterConfigured } from "../../cluster/cluster/events.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { RestoreApplied } from "../../cluster/restoration/events.ts";
import { partId, restorationParts } from "../../cluster/restoration/state.ts";
import { ChassisSet } from "../../fencing/chassis/events.ts";
import { FencingSet } from "../../fencing/levels/events.ts";
import { fencings } from "../../fencing/levels/state.ts";
import { PowerBootChosen } from "../../fencing/power/events.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { MachineRequestMade } from "../../metal/machine/events.ts";
import { machines } from "../../metal/machine/state.ts";
import { LogSinkRemoved, LogSinkSet } from "../../monitoring/log-sink/events.ts";
import { OidcProviderSet } from "../login/events.ts";
import { TrustRuleSet } from "../pipeline/events.ts";
import { SiteProfileAdopted } from "../../sites/profile/events.ts";
import { CertificateRecorded, OperatorAdded, OperatorRevoked } from "../operator/events.ts";
import { RotationAborted, RotationOverlapEnded, RotationStarted } from "../rotation/events.ts";
import { SignersRemoved, SignersSet, SubjectExempted, SubjectForgotten } from "../signature/events.ts";
import { isOpenLabel } from "./host-access.ts";
import { isMemberNode } from "./openings.ts";
import { AuditSinkRemoved, AuditSinkSet } from "../../sites/audit-sink/events.ts";
import type { Decision } from "../../kernel/command.ts";
import type { Proposal } from "../../kernel/guard.ts";
import { HostsRecorded } from "../../cluster/host-record/events.ts";

/** Returns the words that complete "only an admin may …", or false when the event is harmless. `world` is the state before the event. */
type Act<E> = (event: E, world: World) => string | false;

const on = <E>(defined: { readonly type: string; readonly Type: E }, act: Act<E>) =>
  [defined.type, act as Act<DomainEvent>] as const;

const acts = new Map([
  ...[SignersSet, SignersRemoved].map((event) => on<unknown>(event, () => "change the signers")),
  on(SubjectExempted, () => "let something run unsigned"),
  on(SubjectForgotten, () => "remove signatures"),
  // The new secret is the caller's choice, and the end of the overlap revokes people.
  ...[RotationStarted, RotationOverlapEnded, RotationAborted].map((event) =>
    on<unknown>(event, () => "rotate the cluster secret"),
  ),
  on(OperatorRevoked, ({ id }, world) => isAdmin(world, id) && `revoke the admin ${id}`),
  on(OperatorAdded, ({ id }, world) => operatorOf(world, id) !== undefined && isAdmin(world, id) && `replace the admin ${id}`),
  // The operator would be listed as an admin, though nobody has its certificate.
  on(
    CertificateRecorded,
    ({ id, role }, world) => role === "operator" && !operatorOf(world, id) && "record bootstrap's operator",
  ),
  // Whoever chooses the provider can log in as any number of people, and so approve as the second one.
  on(OidcProviderSet, () => "choose the provider of logins"),
  on(TrustRuleSet, () => "set a trust rule"),
  // A cluster file names the bundle, image and ssh keys of new members, and folders and git hooks on running ones.
  on(ClusterConfigured, () => "apply a cluster file"),
  // A restore checks no signature.
  on(SiteProfileAdopted, ({ isRestored }) => isRestored === true && "restore a site's profile"),
  // A sink writes on a member's disk or shows its certificate, and it records what operators do.
  ...[AuditSinkSet, AuditSinkRemoved].map((event) => on<unknown>(event, () => "change the audit sinks")),
  // The rules of log sinks ask for an admin themselves. This is for restores.
  ...[LogSinkSet, LogSinkRemoved].map((event) => on<unknown>(event, () => "change the log sinks")),
  on(HostsRecorded, () => "name a member's host"),
  on(InstanceAdopted, () => "name a member's machine"),
  on(AgentLabelled, ({ id, profile }, world) => {
    const isOpened = isOpenLabel(profile.labels) && !isOpenLabel(world.get(agents, id)?.row.profile.labels);
    return isOpened && isMemberNode(world, id) && `open the machine of member ${id} to workloads`;
  }),
  on(PowerBootChosen, ({ id, boot }, world) => boot.from !== "eject" && holdsSecret(world, id) && "choose what a member boots"),
  on(MachineRequestMade, ({ id }, world) => holdsSecret(world, id) && "rescue or wipe a member's machine"),
  // Members send a BMC's password to whatever address a switch names.
  on(FencingSet, ({ id, fencing: { levels } }, world) => {
    const isNew = JSON.stringify(levels).includes("${secrets:") && !isSameJson(levels, world.get(fencings, id)?.row.levels);
    return isNew && mayHaveBmcs(world) && "declare a fence device with a password";
  }),
  on(ChassisSet, (_event, world) => mayHaveBmcs(world) && "declare a chassis"),
  on(RestoreApplied, ({ id, entries }, world) => {
    const staged = entries.flatMap((_, at) => world.get(restorationParts, partId(id, at + 1))?.row.events ?? []);
    const act = adminActIn(staged, world);
    return act !== undefined && `${act}, as this restore would`;
  }),
]);

/** Whether this node or machine has the cluster secret on its disk. That includes a member that has left. */
const holdsSecret = (world: World, name: string): boolean =>
  isMemberNode(world, name) || isMemberNode(world, world.get(machines, name)?.row.assignment?.node ?? name);

const mayHaveBmcs = (world: World): boolean => theCluster(world)?.row.provider === "hosts";

function adminActIn(events: readonly DomainEvent[], world: World): string | undefined {
  for (const event of events) {
    const act = acts.get(event.type)?.(event, world) ?? false;
    if (act !== false) return act;
  }
  return undefined;
}

export function guardAdminActs({ world, context, decision }: Proposal): Decision {
  const { role, name } = context.actor;
  if (role !== "operator" || !isRestricted(world, name)) return decision;
  const act = adminActIn(decision.events, world);
  return act === undefined ? decision : notAdmin(world, name, act);
}
