/** What every command passes after its own rule, in this order. The first refusal is the answer (docs/internals/controllers.md). */
import { ConfigureCluster, RaiseFeatureLevel } from "./cluster/cluster/commands.ts";
import { SettleGeneration } from "./cluster/generation/commands.ts";
import { ApplyRestore } from "./cluster/restoration/commands.ts";
import { guardVisitorAddresses } from "./delivery/application/balancer-guard.ts";
import { guardStages } from "./delivery/application/interruption-guard.ts";
import { guardDefaultBackups } from "./storage/backup/default-policy-guard.ts";
import { guardOperatorJobs } from "./storage/backup/repositories/operator-guard.ts";
import { OpenEntrance } from "./delivery/ingress/commands.ts";
import { SetRouting } from "./delivery/routing/commands.ts";
import { guardAdminActs } from "./identity/admin/guard.ts";
import type { CommandType } from "./kernel/command.ts";
import type { Guard } from "./kernel/guard.ts";
import { AdvanceRollout } from "./maintenance/rollout/commands.ts";
import { ReportVolumeMigration, ReviewVolumeMigration, MoveCloudDisks } from "./migration/volume/commands.ts";
import { guardEntranceReach, guardNetworkSettings, guardRoutedPorts } from "./network/mode/guard.ts";
import { explainObservedNode, guardObservedNodes } from "./sites/observer/guard.ts";
import { guardSiteProfile } from "./sites/profile/gates.ts";
import { ApplyObjects } from "./sources/apply/commands.ts";
import { guardData } from "./sources/data-guard/guard.ts";
import { ApplyGitCommit } from "./sources/git-source/commands.ts";
import { guardRestoreFromGit } from "./sources/git-source/suspend-on-restore.ts";
import { guardHiddenValues } from "./sources/object/hidden-guard.ts";
import { guardOwners } from "./sources/ownership/guard.ts";
import { ApproveProposal } from "./sources/proposal/commands.ts";
import { guardLostPromotions } from "./storage/volume/promotion-guard.ts";
import { admitInScope, guardScope } from "./sources/scope/guard.ts";
import { isPersonRole } from "./kernel/person.ts";
import { DeployApplication } from "./delivery/application/commands.ts";
import { CopyApplication } from "./delivery/app-copy/commands.ts";
import { guardHandovers } from "./sources/scope/handovers.ts";
import { guardJobProposals, guardUnsealedProposals } from "./sources/proposal/guard.ts";
import { RemoveTrustRule, SetTrustRule } from "./identity/pipeline/commands.ts";
import { RevokeOperator } from "./identity/operator/commands.ts";
import { AdvanceRotation } from "./identity/rotation/commands.ts";
import { ReconcileWorkload } from "./workloads/workload/commands.ts";
import { guardUnkeptRootDisks } from "./sources/data-guard/unkept-root-disks.ts";

export const guards: readonly Guard[] = [
  // Is it within the caller's applications? This is first, because the later refusals may name what lies outside them.
  { admit: admitInScope, check: guardScope, covers: ({ roles }) => roles.some(isPersonRole) },

  // Would it work? These complete the rule of a lower domain. They come early, because no permission would make the command right.
  { check: guardLostPromotions, covers: only(SettleGeneration) },
  { check: guardEntranceReach, covers: only(OpenEntrance) },
  { check: guardRoutedPorts, covers: only(SetRouting) },
  { check: guardNetworkSettings, covers: only(ConfigureCluster) },
  { check: guardVisitorAddresses, covers: only(ConfigureCluster) },
  { check: guardDefaultBackups, covers: only(ConfigureCluster) },
  { check: guardHiddenValues, covers: peoplesCommands },

  // Does the site allow it? These bind admins too, so nobody is sent to an admin in vain. The profile may amend an operation's policy.
  { check: guardSiteProfile, covers: (rule) => peoplesCommands(rule) || rule.type === AdvanceRollout.type },
  { check: guardObservedNodes, covers: peoplesCommands, explain: explainObservedNode },

  // May this person do it? That comes before the refusals which the person can lift alone.
  { check: guardAdminActs, covers: peoplesCommands },

  // Would a file undo it? These refuse, or record drift and suspend the source.
  { check: guardOwners, covers: peoplesCommands, skipsPlanSteps: true },
  { check: guardRestoreFromGit, covers: only(ApplyRestore) },

  // Does somebody's access end with it? These refuse nothing, and only add events.
  { check: guardHandovers, covers: only(DeployApplication, CopyApplication, ApplyRestore) },
  { check: guardJobProposals, covers: only(SetTrustRule, RemoveTrustRule, RevokeOperator, AdvanceRotation) },

  // Would a value stay in clear? This too only adds events.
  { check: guardUnsealedProposals, covers: only(RaiseFeatureLevel) },

  // Would a deployment blame its release for it? This too only adds events.
  { check: guardStages, covers: only(ReconcileWorkload, ReportVolumeMigration, ReviewVolumeMigration, MoveCloudDisks) },

  // Which repositories may its jobs open? This only amends events.
  { check: guardOperatorJobs, covers: peoplesCommands },

  // Is data lost? These are last, so that they see all events, and a person consents only to a command that nothing else refuses.
  { check: guardUnkeptRootDisks, covers: peoplesCommands },
  { check: guardData, covers: () => true, skipsPlanSteps: true },
];

function only(...commands: readonly { readonly type: string }[]): Guard["covers"] {
  return (rule) => commands.some(({ type }) => type === rule.type);
}

/** The commands that apply a plan are left out, because each of their steps is covered. */
function peoplesCommands({ type, roles }: CommandType): boolean {
  return roles.includes("operator") && ![ApplyObjects, ApplyGitCommit, ApproveProposal].some((command) => command.type === type);
}
