/** What happens to machines. transitions.ts says which of these events change the phase, and when. */
import * as Schema from "effect/Schema";
import { TokenId } from "../../cluster/agent-token/commands.ts";
import { Sha256 } from "../../cluster/agent-token/events.ts";
import { GroupName, Labels } from "../../kernel/labels.ts";
import { Reason, Stamp } from "../../cluster/agent/events.ts";
import { MachineIdentity } from "../hardware/inventory.ts";
import { testedParts, testLimits } from "../install-protocol/hardware-tests.ts";
import { DesiredSystem, DiskId, InstallPlan, NodeAssignment, WipePlan } from "../install-protocol/objects.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, ClusterId, Index, listOf, matching, NodeName, text } from "../../kernel/fields.ts";
import { SecretPath } from "../../workloads/secret/events.ts";

const event = <const T extends string, const F extends Readonly<Record<string, Schema.Codec<unknown, unknown>>>>(
  type: T,
  fields: F,
) => defineEvent({ type, fields });
const Text = Schema.String;

export const BootId = matching(/^[\w.-]{1,64}$/, "1 to 64 letters, digits and . _ -");
export const StepName = matching(/^[a-z][a-z0-9-]{0,39}$/, "1 to 40 lower-case letters, digits and hyphens");

/** Who allows which disks to be wiped. It serves one plan, and only in the cluster where it was given. */
export const Consent = Schema.Struct({
  /** "role:name". For a rule, the person who applied it. */
  by: Text,
  rule: Schema.NullOr(Text),
  disks: Schema.Array(DiskId),
  /** False: only while these disks are empty. */
  coversData: Schema.Boolean,
  cluster: ClusterId,
});
export type Consent = typeof Consent.Type;

/** What an operator has chosen in place of the rules. */
export const Choice = Schema.Struct({ class: GroupName, pool: GroupName, labels: Labels, node: Schema.NullOr(NodeName) });
export type Choice = typeof Choice.Type;

/** What an operator's request asks for. */
export const purposes = ["reinstall", "release", "retire", "retire-unwiped", "rescue"] as const;
export type Purpose = (typeof purposes)[number];

export const failureReasons = [
  "inspection-timeout",
  "bad-attempts",
  "attempts-exhausted",
  "installer-error",
  "installer-silent",
  "disk-mismatch",
  "hardware-changed",
  "duplicate",
  "system-mismatch",
  "agent-timeout",
  "cluster-recovered",
  "cancelled",
  "operator",
] as const;
export type FailureReason = (typeof failureReasons)[number];

/** What an installed agent says of its machine: the digests of the plan and of the system that it was installed with, and any fault. */
export const SystemReport = Schema.Struct({
  plan: Schema.NullOr(text(64)),
  system: Schema.NullOr(text(700)),
  fault: Schema.NullOr(text(500)),
});

/** Who has taken a machine out of its class for their own use. `userData`: the path of a secret that its cloud-init gets. */
export const Claim = Schema.Struct({ name: GroupName, userData: Schema.NullOr(SecretPath) });
export type Claim = typeof Claim.Type;

/** What a backup keeps of a machine: its identity, and its node if it has served. Never a plan, a consent or a token. */
export const Kept = Schema.Struct({
  identity: MachineIdentity,
  retired: Schema.Boolean,
  keptAddress: Schema.optionalKey(NodeAssignment.fields.address),
  serving: Schema.NullOr(
    Schema.Struct({
      assignment: NodeAssignment,
      agentKey: Sha256,
      system: Schema.NullOr(DesiredSystem),
      systemDisk: Schema.NullOr(DiskId),
      claim: Schema.optionalKey(Claim),
    }),
  ),
});
export type Kept = typeof Kept.Type;

export const MachineDiscovered = event("MachineDiscovered", { identity: MachineIdentity, token: TokenId, cluster: ClusterId });
/** The host of a node that has joined already becomes an active machine, without an installation. */
export const MachineAdopted = event("MachineAdopted", { assignment: NodeAssignment, agentKey: Sha256 });
export const MachineRestored = event("MachineRestored", Kept.fields);
export const MachineInspected = event("MachineInspected", {});
/** `inventory`: the digest of the hardware that it was assigned with. */
export const MachineCommissioned = event("MachineCommissioned", { assignment: NodeAssignment, inventory: Sha256 });
export const MachineUnassigned = event("MachineUnassigned", { reason: Text });
export const MachinePlanned = event("MachinePlanned", { plan: InstallPlan, assignment: NodeAssignment });
/**
 * `next` says what becomes of the consent. `replan` keeps an operator's, and `review` drops it. `ask` drops it too, and no rule may consent
 * from then on.
 */
export const MachinePlanWithdrawn = event("MachinePlanWithdrawn", {
  reason: Text,
  next: Schema.Literals(["replan", "review", "ask"]),
});
export const MachineInstallBegun = event("MachineInstallBegun", { plan: Sha256, attempt: Index });
export const MachineInstalled = event("MachineInstalled", { system: DesiredSystem, disk: DiskId });
export const MachineActivated = event("MachineActivated", {});
export const MachineDrainStarted = event("MachineDrainStarted", {});
export const MachineReprovisioningStarted = event("MachineReprovisioningStarted", {});
export const MachineReleased = event("MachineReleased", { plan: Sha256 });
export const MachineRescueEntered = event("MachineRescueEntered", {});
export const MachineFailed = event("MachineFailed", { reason: Schema.Literals(failureReasons), evidence: Text });
export const MachineRediscovered = event("MachineRediscovered", {});
/** `plan`: the wipe whose receipt this is, or null. */
export const MachineRetired = event("MachineRetired", { reason: Reason, plan: Schema.NullOr(Sha256) });
export const MachineForgotten = event("MachineForgotten", {});

/** An installer draws a key at each boot, and `key` is its SHA-256. `token` is the id of the image's token. */
export const InstallerBooted = event("InstallerBooted", { key: Sha256, boot: BootId, address: text(64), token: TokenId });
/** An installer that a later one had replaced has called again, so two hosts have this identity. */
export const InstallersClashed = event("InstallersClashed", { address: text(64) });
/** The image token of its boot was revoked. */
export const InstallerDismissed = event("InstallerDismissed", {});
/** If `version` is the same as before, the facts have not changed. */
export const MachineFactsRecorded = event("MachineFactsRecorded", {
  version: Index,
  digest: Sha256,
  identity: MachineIdentity,
  source: Schema.Literals(["installer", "agent"]),
  changes: Schema.Array(Text),
  /** The hardware of a machine that serves has changed, and its class asks to be told. */
  flagged: Schema.Boolean,
});
export const MachineInspectionRequested = event("MachineInspectionRequested", {});
/** `distinct`: it is another machine than those that share a part of its identity. */
export const MachineApproved = event("MachineApproved", { distinct: Schema.Boolean, cluster: ClusterId });
export const MachineClassChosen = event("MachineClassChosen", Choice.fields);
/** `wasDrained`: its node was drained before, and stays so if the request ends. */
export const MachineRequestMade = event("MachineRequestMade", {
  purpose: Schema.Literals(purposes),
  reason: Reason,
  force: Schema.Boolean,
  wasDrained: Schema.Boolean,
});
export const MachineClaimSet = defineEvent({ type: "MachineClaimSet", fields: { claim: Schema.NullOr(Claim) } });
export const MachineRequestCancelled = event("MachineRequestCancelled", {});
/** Its agent is to reboot into the installer, from this boot. */
export const MachineRebootOrdered = event("MachineRebootOrdered", { boot: Schema.NullOr(text(64)) });
export const MachineRescueEnded = event("MachineRescueEnded", {});
export const WipeConsented = event("WipeConsented", Consent.fields);
export const WipePlanned = event("WipePlanned", { plan: WipePlan });
export const WipeBegun = event("WipeBegun", { plan: Sha256, attempt: Index });
/** The token is an HMAC of `nonce` with the boot's key; `hash` is its SHA-256. It counts against the limit of concurrent installations. */
export const InstallTokenIssued = event("InstallTokenIssued", { nonce: Text, hash: Sha256 });
export const InstallTokenExpired = event("InstallTokenExpired", {});
export const InstallTokenRefused = event("InstallTokenRefused", { reason: Text });
export const InstallStepStarted = event("InstallStepStarted", { step: StepName });
export const InstallAttemptFailed = event("InstallAttemptFailed", { step: StepName, error: Text });
export const MachineAgentCertified = event("MachineAgentCertified", { key: Sha256 });
export const MachineSystemReported = event("MachineSystemReported", { stamp: Stamp, ...SystemReport.fields });

export const TestResults = listOf(
  Schema.Struct({ part: Schema.Literals(testedParts), passed: Schema.Boolean, text: text(2 * testLimits.textChars) }),
  testLimits.results,
);
/** `suite`: the digest of the tests that were ordered. */
export const testProgressFields = { suite: Sha256, part: Schema.Literals(testedParts), percent: between(0, 100) };

/** It has booted an image that can test it, or an operator wants the tests again. Earlier results are void. */
export const MachineTestsRequested = defineEvent({ type: "MachineTestsRequested", fields: {} });
/** `boot`: the hash of the installer's key. */
export const MachineTestProgressed = defineEvent({
  type: "MachineTestProgressed",
  fields: { boot: Sha256, ...testProgressFields },
});
/** `inventory`: the digest of the hardware that was tested. */
export const MachineTested = defineEvent({
  type: "MachineTested",
  fields: { inventory: Sha256, suite: Sha256, results: TestResults },
});
/** An operator lets this hardware in without passed tests. */
export const MachineAccepted = defineEvent({
  type: "MachineAccepted",
  fields: { inventory: Sha256, reason: Reason },
});

export const machineEvents = [
  MachineDiscovered,
  MachineAdopted,
  MachineRestored,
  MachineInspected,
  MachineCommissioned,
  MachineUnassigned,
  MachinePlanned,
  MachinePlanWithdrawn,
  MachineInstallBegun,
  MachineInstalled,
  MachineActivated,
  MachineDrainStarted,
  MachineReprovisioningStarted,
  MachineReleased,
  MachineRescueEntered,
  MachineFailed,
  MachineRediscovered,
  MachineRetired,
  MachineForgotten,
  InstallerBooted,
  InstallersClashed,
  InstallerDismissed,
  MachineFactsRecorded,
  MachineInspectionRequested,
  MachineApproved,
  MachineClassChosen,
  MachineRequestMade,
  MachineRequestCancelled,
  MachineRebootOrdered,
  MachineRescueEnded,
  WipeConsented,
  WipePlanned,
  WipeBegun,
  InstallTokenIssued,
  InstallTokenExpired,
  InstallTokenRefused,
  InstallStepStarted,
  InstallAttemptFailed,
  MachineAgentCertified,
  MachineSystemReported,
  MachineClaimSet,
  MachineTestsRequested,
  MachineTestProgressed,
  MachineTested,
  MachineAccepted,
];
export type MachineEvent = EventOf<(typeof machineEvents)[number]>;
