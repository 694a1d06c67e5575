/** What can be asked of applications and their services. */
import * as Schema from "effect/Schema";
import { copyFields } from "../copies/commands.ts";
import { servicesMax } from "../deployment/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { hex, listOf, matching, text } from "../../kernel/fields.ts";
import { consentFields } from "../../cluster/consent/commands.ts";
import { DeclaredJob, jobsMax } from "../release/job.ts";
import { DeclaredService, ReleaseNumber, ServiceName, Total } from "../release/release.ts";
import { SecretPath } from "../../workloads/secret/events.ts";
import { projectSecretsMax } from "../../workloads/secret/names.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { Renames } from "../rename/commands.ts";
import { NewSecret } from "../../workloads/secret/commands.ts";
import { Sealed } from "../../workloads/secret/events.ts";

const optional = Schema.optionalKey;
const operator = { roles: ["operator"], tenants: "own" } as const;

/** Feature level 9. Only secrets in the application's own folder count. */
export const projectValueFields = {
  /** The secrets that have the values of the application's project. */
  projectSecrets: optional(listOf(SecretPath, projectSecretsMax)),
  /** Those whose value changes. The services that name one get a release, with which it takes the value that was proposed. */
  changedSecrets: optional(listOf(SecretPath, projectSecretsMax)),
  /** The values that secrets are about to get. They are only compared, so that a plan can tell a new wording from a change. */
  newSecrets: optional(listOf(NewSecret, projectSecretsMax)),
};
export type ProjectValues = Schema.Struct.Type<typeof projectValueFields>;

export const deployFields = {
  tenant: optional(Name),
  stage: optional(Name),
  services: listOf(DeclaredService, servicesMax).check(Schema.isMinLength(1)),
  /** Jobs of the application that are not among them are removed. */
  jobs: optional(listOf(DeclaredJob, jobsMax)),
  /** They are carried out first, in the same entry. */
  renames: optional(Renames),
  /** Rolls back the application's deployments that are under way. */
  replace: optional(Schema.Boolean),
  /** Releases also what has not changed. */
  force: optional(Schema.Boolean),
  /** Answers with the plan, and changes nothing. */
  dryRun: optional(Schema.Boolean),
  ...projectValueFields,
  ...copyFields,
  ...consentFields,
};
/** `total`: the number of instances. `floor`: the least that scaling may go down to; if it is left out, the present floor holds. */
export const scaleFields = { total: Total, floor: optional(Total), cause: text(300), ...consentFields };
/** `together`: the services that the caller takes back next. A value that they share with this one can then go back too. */
export const revertFields = {
  to: optional(ReleaseNumber),
  together: optional(listOf(ServiceName, servicesMax)),
  ...consentFields,
};

/** The id is the application's name. Answer: `DeployPlan`. */
export const DeployApplication = defineCommand({
  ...operator,
  type: "DeployApplication",
  id: Name,
  // `prunes`: the same plan removes the services that the blueprint lacks.
  fields: { ...deployFields, prunes: optional(Schema.Boolean) },
});
/** Allowed during a deployment too, which sizes both of its sides by the total. */
export const ScaleService = defineCommand({
  ...operator,
  roles: ["operator", "member"],
  type: "ScaleService",
  id: ServiceName,
  fields: scaleFields,
});
/** Deploys an earlier release with the fast plan. Answer: `{deployment, notes}`. */
export const RevertService = defineCommand({ ...operator, type: "RevertService", id: ServiceName, fields: revertFields });
export const RemoveService = defineCommand({ ...operator, type: "RemoveService", id: ServiceName, fields: consentFields });
/** Each of these is answered with `{warnings}`. */
export const StopApplication = defineCommand({ ...operator, type: "StopApplication", id: Name, fields: {} });
export const StartApplication = defineCommand({ ...operator, type: "StartApplication", id: Name, fields: {} });
export const RestartApplication = defineCommand({ ...operator, type: "RestartApplication", id: Name, fields: {} });
export const StopService = defineCommand({ ...operator, type: "StopService", id: ServiceName, fields: {} });
export const StartService = defineCommand({ ...operator, type: "StartService", id: ServiceName, fields: {} });
export const RestartService = defineCommand({ ...operator, type: "RestartService", id: ServiceName, fields: {} });

/** "etcd.2". Before the dot stands a service, or a workload. */
const InstanceName = matching(/^[a-z][a-z0-9-]{0,39}\.[a-z0-9][a-z0-9-]{0,63}$/, "an instance, such as web.0");
/** `empty`: its volumes are emptied first. The answer then has their `jobs`. */
export const startInstanceFields = { empty: optional(Schema.Boolean), ...consentFields };
export const StopWorkloadInstance = defineCommand({ ...operator, type: "StopWorkloadInstance", id: InstanceName, fields: {} });
export const StartWorkloadInstance = defineCommand({
  ...operator,
  type: "StartWorkloadInstance",
  id: InstanceName,
  fields: startInstanceFields,
});
export const RestartWorkloadInstance = defineCommand({
  ...operator,
  type: "RestartWorkloadInstance",
  id: InstanceName,
  fields: {},
});

/** The next step is planned inside the command, so none rests on an earlier read. */
export const ReconcileService = defineCommand({ type: "ReconcileService", roles: ["member"], id: ServiceName, fields: {} });

/** The id is a service's or a job's. `sealed` holds the values of its next step in sealing.ts, and `digest` says which those were. */
export const SealValues = defineCommand({
  type: "SealValues",
  roles: ["member"],
  id: Name,
  fields: { suffix: hex(8, 8), digest: hex(64, 64), sealed: Sealed },
});
