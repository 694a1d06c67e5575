/**
 * The identity of a cluster's members: a service account, a custom role, and the binding of the two in the project's policy. The role is
 * made first and deleted last, so the list of roles finds a half-made identity too.
 */
import * as Schema from "effect/Schema";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { absentAsNull } from "../contract/failure.ts";
import type { CloudResource } from "../contract/infrastructure.ts";
import { resourceName, shortResourceName } from "../contract/owned-resources.ts";
import type { CloudError, Labels } from "../contract/provider.ts";
import { hasCode, untilSettled } from "../contract/settling.ts";
import type { ApiClient } from "../http/api-client.ts";
import { ignoreBody, jsonBody, jsonReader } from "../http/json.ts";
import type { Method } from "../http/transport.ts";
import { grant, revokeRole, type PolicyHolder } from "./iam-policy.ts";
import { coversInstance, leaderCondition, leaderPermissions } from "./leader-role.ts";
import { isMadeMeanwhile, type ObjectParts } from "./objects.ts";
import { belongsTo, demandOwner, describeOwner, ownerOf } from "./ownership.ts";
import { allPages } from "./paging.ts";
import { labelKeys } from "../contract/labels.ts";
import type { ComputeApi } from "./compute-api.ts";
import { fault } from "./failure.ts";

export interface IdentityParts extends ObjectParts {
  readonly api: Pick<ComputeApi, "allInstances">;
  readonly iam: ApiClient;
  readonly resourcemanager: ApiClient;
}

const Text = Schema.optional(Schema.String);
/** A role or an account. */
const readEntity = jsonReader(
  Schema.Struct({
    description: Text,
    deleted: Schema.optional(Schema.Boolean),
    includedPermissions: Schema.optional(Schema.Array(Schema.String)),
  }),
);
const readRoles = jsonReader(
  Schema.Struct({
    roles: Schema.optional(Schema.Array(Schema.Struct({ name: Schema.String, description: Text }))),
    nextPageToken: Text,
  }),
);

/** Another writer was first, or a service does not know the new account or role yet. */
const isStaleRead = (error: CloudError): boolean =>
  isMadeMeanwhile(error) || error._tag === "NotFound" || (error._tag === "Invalid" && error.message.includes("does not exist"));

export async function ensureServiceAccount(parts: IdentityParts, owner: Labels, signal: AbortSignal): Promise<CloudResource> {
  await refuseForeignInstances(parts, owner, signal);
  const { role, account, email } = namesOf(parts, owner);
  const members = [`serviceAccount:${email}`];
  let isAccountNew = false;
  // For a while after its creation, IAM may answer calls about an account with 403.
  const isTemporary = (error: CloudError): boolean =>
    isStaleRead(error) || (isAccountNew && error._tag === "Auth" && error.op.includes(account));
  await untilSettled(parts, isTemporary, signal, async () => {
    await ensureRole(parts, owner, signal);
    isAccountNew ||= await ensureAccount(parts, owner, signal);
    await grant(projectPolicy(parts), { role, members, condition: leaderCondition(owner) }, signal);
    // The leader may attach this account, and no other, to the machines that it makes.
    await grant(
      { kind: "account", client: parts.iam, path: `/v1/${account}` },
      { role: "roles/iam.serviceAccountUser", members },
      signal,
    );
  });
  return asResource(parts, owner);
}

/** The role goes by names, so it would let the members log in to a stranger's machine that is named like theirs, and delete it. */
async function refuseForeignInstances({ api }: IdentityParts, owner: Labels, signal: AbortSignal): Promise<void> {
  const covered = (await api.allInstances(signal)).filter(({ name }) => coversInstance(owner, name));
  const foreign = covered.find(({ labels }) => labels?.[labelKeys.cluster] !== owner[labelKeys.cluster]);
  if (foreign === undefined) return;
  const message =
    `its role would cover the instance ${foreign.name}, which is not the cluster's; ` +
    "give the cluster another name or its own project, or set [gcp] service_account";
  throw fault({ _tag: "Auth", kind: "forbidden", op: "create an identity", message });
}

export async function listServiceAccounts(
  parts: IdentityParts,
  selector: Labels,
  signal: AbortSignal,
): Promise<readonly CloudResource[]> {
  const call = {
    op: "list roles",
    method: "GET",
    path: `/v1/projects/${parts.project}/roles`,
    idempotent: true,
    read: readRoles,
  } as const;
  const pages = await allPages(call.op, (token) =>
    parts.iam.call({ ...call, query: token === null ? [] : [["pageToken", token]] }, signal),
  );
  return pages
    .flatMap(({ roles = [] }) => roles)
    .filter((role) => belongsTo(role, selector) && role.name === namesOf(parts, ownerOf(role)).role)
    .map((role) => asResource(parts, ownerOf(role)));
}

/** False if it was gone already. */
export function deleteServiceAccount(parts: IdentityParts, { labels }: CloudResource, signal: AbortSignal): Promise<boolean> {
  const names = namesOf(parts, labels);
  // A policy that has changed since it was read gives the first code, and a role that is deleted already gives the second.
  return untilSettled(parts, hasCode("ABORTED", "FAILED_PRECONDITION"), signal, async () => {
    const role = await find(parts, names.role, signal);
    if (role === null || role.deleted === true) return false;
    demandOwner(names.role, role, labels);
    await revokeRole(projectPolicy(parts), names.role, signal);
    let account = await find(parts, names.account, signal);
    if (account === null) {
      // A bootstrap that has just failed may have made an account that reads do not show yet.
      await parts.clock.sleep(parts.times.consistencyMs, signal);
      account = await find(parts, names.account, signal);
    }
    if (account !== null && belongsTo(account, labels))
      await change(parts, "DELETE", names.account, undefined, signal).catch(absentAsNull);
    await change(parts, "DELETE", names.role, undefined, signal);
    return true;
  });
}

async function ensureRole(parts: IdentityParts, owner: Labels, signal: AbortSignal): Promise<void> {
  const { role: path, roleId } = namesOf(parts, owner);
  const role = {
    title: resourceName(owner),
    description: describeOwner(owner),
    stage: "GA",
    includedPermissions: leaderPermissions,
  };
  const found = await find(parts, path, signal);
  if (found === null) return change(parts, "POST", `projects/${parts.project}/roles`, { roleId, role }, signal);
  demandOwner(path, found, owner);
  // Google keeps a deleted role for 7 days, and creates no other with its id.
  if (found.deleted === true) await change(parts, "POST", `${path}:undelete`, {}, signal);
  if (!isSameJson(found.includedPermissions?.toSorted() ?? [], leaderPermissions.toSorted()))
    await change(parts, "PATCH", path, role, signal);
}

/** True if this call has created it. */
async function ensureAccount(parts: IdentityParts, owner: Labels, signal: AbortSignal): Promise<boolean> {
  const { account } = namesOf(parts, owner);
  const found = await find(parts, account, signal);
  if (found !== null) {
    demandOwner(account, found, owner);
    return false;
  }
  const body = {
    accountId: shortResourceName(owner),
    serviceAccount: { displayName: resourceName(owner), description: describeOwner(owner) },
  };
  await change(parts, "POST", `projects/${parts.project}/serviceAccounts`, body, signal);
  return true;
}

function namesOf({ project }: IdentityParts, owner: Labels) {
  const roleId = resourceName(owner).replaceAll("-", "_");
  // The accounts of the project "example.com:fleet" are in the domain "fleet.example.com".
  const email = `${shortResourceName(owner)}@${project.split(":").toReversed().join(".")}.iam.gserviceaccount.com`;
  return { roleId, email, role: `projects/${project}/roles/${roleId}`, account: `projects/${project}/serviceAccounts/${email}` };
}

const asResource = (parts: IdentityParts, labels: Labels): CloudResource => ({
  kind: "identity",
  name: shortResourceName(labels),
  ref: namesOf(parts, labels).email,
  labels,
});

const projectPolicy = ({ resourcemanager, project }: IdentityParts): PolicyHolder => ({
  kind: "project",
  client: resourcemanager,
  path: `/v3/projects/${project}`,
});

const find = ({ iam }: IdentityParts, path: string, signal: AbortSignal) =>
  iam
    .call({ op: `read ${path}`, method: "GET", path: `/v1/${path}`, idempotent: true, read: readEntity }, signal)
    .catch(absentAsNull);

function change(
  { iam }: IdentityParts,
  method: Method,
  path: string,
  body: object | undefined,
  signal: AbortSignal,
): Promise<void> {
  const call = { op: `${method} ${path}`, method, path: `/v1/${path}`, idempotent: true, read: ignoreBody };
  return iam.call(body === undefined ? call : { ...call, body: jsonBody(body) }, signal);
}
