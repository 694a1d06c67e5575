/** What can be asked of machines. */
import * as Schema from "effect/Schema";
import { TokenId } from "../../cluster/agent-token/commands.ts";
import { Sha256 } from "../../cluster/agent-token/events.ts";
import { GroupName, Labels } from "../../kernel/labels.ts";
import { Reason, SshHostKey, Stamp } from "../../cluster/agent/events.ts";
import { MachineIdentity, MachineInventory } from "../hardware/inventory.ts";
import { DiskId } from "../install-protocol/objects.ts";
import { defineCommand } from "../../kernel/define.ts";
import { diagnostic, hex, listOf, NodeName, text } from "../../kernel/fields.ts";
import { consentFields } from "../../cluster/consent/commands.ts";
import { SecretPath } from "../../workloads/secret/events.ts";
import { BootId, StepName, SystemReport, testProgressFields, TestResults } from "./events.ts";

const operator = { roles: ["operator"], id: NodeName } as const;
const member = { roles: ["member"], id: NodeName } as const;
const flag = Schema.optional(Schema.Boolean);
const reason = Schema.optional(Reason);

/** Without `class` the rules choose. */
export const choiceFields = {
  class: Schema.optional(GroupName),
  pool: Schema.optional(GroupName),
  node: Schema.optional(NodeName),
};
/**
 * `disks`: the ids that the operator was shown; no others are wiped. `force` skips the drain and gives up volumes. It needs `reason`, and
 * `confirmVolumes` with each of those volumes.
 */
export const wipeFields = { disks: Schema.optional(listOf(DiskId, 128)), force: flag, reason, ...consentFields };
export const installFields = { ...choiceFields, ...wipeFields };
export const retireFields = { ...wipeFields, keepDisks: flag };
export const rescueFields = { force: flag, reason };

/** Lifts a hold, and allows an installation onto empty disks. A failed machine whose system is healthy becomes active again. */
export const ApproveMachine = defineCommand({ ...operator, type: "ApproveMachine", fields: choiceFields });
/** A consent to wipe, for a machine that does not serve. The answer of this and the next three is `{disks}`, the ids of those to be wiped. */
export const InstallMachine = defineCommand({ ...operator, type: "InstallMachine", fields: installFields });
export const ReinstallMachine = defineCommand({ ...operator, type: "ReinstallMachine", fields: installFields });
export const ReleaseMachine = defineCommand({ ...operator, type: "ReleaseMachine", fields: wipeFields });
export const RetireMachine = defineCommand({ ...operator, type: "RetireMachine", fields: retireFields });
export const RescueMachine = defineCommand({ ...operator, type: "RescueMachine", fields: rescueFields });
export const EndMachineRescue = defineCommand({ ...operator, type: "EndMachineRescue", fields: {} });
export const InspectMachine = defineCommand({ ...operator, type: "InspectMachine", fields: {} });
/** Has a machine without a plan run its hardware tests again. */
export const TestMachine = defineCommand({ ...operator, type: "TestMachine", fields: {} });
/** Lets an inspected machine be commissioned although it has not passed its hardware tests. */
export const AcceptMachine = defineCommand({ ...operator, type: "AcceptMachine", fields: { reason: Reason } });
/** Takes back a request or a plan. An installation that has begun fails. */
export const CancelMachine = defineCommand({ ...operator, type: "CancelMachine", fields: {} });
export const FailMachine = defineCommand({ ...operator, type: "FailMachine", fields: { reason: Reason } });
export const ForgetMachine = defineCommand({ ...operator, type: "ForgetMachine", fields: {} });
/** The id is the node's name. Answer `{machine}`. */
export const AdoptMachine = defineCommand({ ...operator, type: "AdoptMachine", fields: {} });

/** `labels`: those that the machine must have. `userData`: the path of a secret. */
export const claimFields = { class: GroupName, labels: Schema.optional(Labels), userData: Schema.optional(SecretPath) };
/** The id of these two is the claim's name. This approves a free machine of the class, unless the claim has one. Answer `{machine}`. */
export const ClaimMachine = defineCommand({ ...operator, id: GroupName, type: "ClaimMachine", fields: claimFields });
/** Calls off the installation of the claim's machine, or releases that machine. The claim ends when its disks are wiped. */
export const EndMachineClaim = defineCommand({ ...operator, id: GroupName, type: "EndMachineClaim", fields: {} });

/** Takes every step that needs no operator. */
export const AdvanceMachine = defineCommand({ ...member, type: "AdvanceMachine", fields: {} });
export const ReportMachine = defineCommand({
  type: "ReportMachine",
  roles: ["agent"],
  id: NodeName,
  fields: { stamp: Stamp, state: Schema.Struct({ ...SystemReport.fields, facts: Schema.NullOr(MachineInventory) }) },
});

/** The rest is submitted by the member that an installer calls. `key` is the SHA-256 of the boot's key. Answer `{machine}`. */
export const AnnounceMachine = defineCommand({
  type: "AnnounceMachine",
  roles: ["member"],
  id: TokenId,
  fields: { hash: Sha256, key: Sha256, identity: MachineIdentity, boot: BootId, address: text(64), canTest: flag },
});
const ofPlan = { key: Sha256, plan: Sha256 };
export const RecordMachineFacts = defineCommand({
  ...member,
  type: "RecordMachineFacts",
  fields: { key: Sha256, facts: MachineInventory },
});
export const ReportTestProgress = defineCommand({
  ...member,
  type: "ReportTestProgress",
  fields: { key: Sha256, ...testProgressFields },
});
export const ReportTestResults = defineCommand({
  ...member,
  type: "ReportTestResults",
  fields: { key: Sha256, suite: Sha256, results: TestResults },
});
/** Answer `{nonce}`: that of the token which this boot has already, if it has one. */
export const IssueInstallToken = defineCommand({
  ...member,
  type: "IssueInstallToken",
  fields: { ...ofPlan, nonce: hex(32, 32), hash: Sha256 },
});
/** Answer `{attempt}`, or `{refused}` with a rejection that was recorded. */
export const BeginInstall = defineCommand({
  ...member,
  type: "BeginInstall",
  fields: { ...ofPlan, hash: Sha256, disk: Schema.NullOr(DiskId) },
});
export const StartInstallStep = defineCommand({ ...member, type: "StartInstallStep", fields: { ...ofPlan, step: StepName } });
export const FailInstallStep = defineCommand({
  ...member,
  type: "FailInstallStep",
  fields: { ...ofPlan, step: StepName, error: diagnostic(500), final: Schema.Boolean },
});
/** Answer `{node}`. */
export const CertifyMachineAgent = defineCommand({
  ...member,
  type: "CertifyMachineAgent",
  fields: { ...ofPlan, agentKey: Sha256, hostKey: Schema.optional(SshHostKey) },
});
export const CompleteInstall = defineCommand({
  ...member,
  type: "CompleteInstall",
  fields: { ...ofPlan, disk: DiskId, system: Schema.NullOr(text(700)) },
});
