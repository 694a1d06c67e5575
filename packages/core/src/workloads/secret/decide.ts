/** The rules of the cluster's secrets (docs/internals/workloads.md). */
import { supports } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type CommandType, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import { dueIds, reviewEach, type Controller } from "../../kernel/controller.ts";
import { refuseFeature } from "../../kernel/features.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { tenants } from "../tenant/state.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { listHolders, listHoldingVolumes } from "./holders.ts";
import { announce } from "./restart-on-change.ts";
import { OfferSecret, ReadSecret, ReconcileSecret, RemoveSecret, ResealSecret, SetSecret } from "./commands.ts";
import {
  SecretAnnounced,
  SecretForgotten,
  SecretRead,
  SecretRemoved,
  SecretResealed,
  SecretSet,
  type Sealed,
  SecretValueKept,
} from "./events.ts";
import { usersOf } from "./grants.ts";
import { owningTenant, purposeOf, purposes } from "./names.ts";
import { isLeftOver } from "./leftovers.ts";
import { decideOffer } from "./offer.ts";
import { repositoryPasswordRefusal } from "./repository-password.ts";
import { dueOf, ownerKey, sealedAt, secrets } from "./state.ts";
import { tpmKeyRefusal } from "./tpm-key.ts";
import { someOf } from "../../kernel/text/some-of.ts";

export const secretsMax = { cluster: 25_000, tenant: 2_500 };

export const noSecret = (path: string): Rejection =>
  reject("not_found", `there is no secret ${path}`, "aether secret list shows the secrets");

/** The running databases whose password this secret is, each with the command that changes both. */
export type ListKeepers = (
  world: World,
  caller: DecideContext["actor"],
  path: string,
) => readonly { readonly service: string; readonly command: string }[];

export const secretRules = (grants: readonly SecretGrant[], listKeepers: ListKeepers): readonly CommandType[] => [
  SetSecret.decidedBy(
    (world, { id, sealed, force }, context) =>
      callerRefusal(world, id, context) ??
      (force === true
        ? decideSetSecret(world, id, sealed)
        : decideSetAlone(world, id, sealed, listKeepers(world, context.actor, id))),
  ),
  OfferSecret.decidedBy((world, command, context) => {
    const setsNow = !command.dryRun && command.forRelease !== true;
    const decideSet: typeof decideSetSecret = setsNow
      ? (...asked) => decideSetAlone(...asked, listKeepers(world, context.actor, command.id))
      : decideSetSecret;
    return callerRefusal(world, command.id, context) ?? decideOffer(world, command, decideSet, context.actor);
  }),
  ReadSecret.decidedBy((world, { id, revision }, context) => {
    const refusal = callerRefusal(world, id, context) ?? readRefusal(world, id);
    if (refusal !== null) return refusal;
    if (world.get(secrets, id)?.row.changes[0].revision !== revision)
      return reject("stale", `secret ${id} has just changed`, "read it again");
    return { events: [SecretRead.of(id, { revision })] };
  }),
  RemoveSecret.decidedBy((world, { id, force }, context) => {
    const refusal = callerRefusal(world, id, context);
    if (refusal !== null) return refusal;
    if (sealedAt(world, id) === undefined) return noSecret(id);
    const locksTpm = force ? null : tpmKeyRefusal(world, id);
    if (locksTpm !== null) return locksTpm;
    const locksBackups = repositoryPasswordRefusal(world, id, null);
    if (locksBackups !== null) return locksBackups;
    const needed = force ? null : needRefusal(grants, world, id, context);
    return needed ?? { events: [SecretRemoved.of(id, {})] };
  }),
  ResealSecret.decidedBy((world, { id, sealed, earlier }) => {
    if (sealedAt(world, id) === undefined) return noSecret(id);
    return { events: [SecretResealed.of(id, { sealed, ...(earlier && { earlier }) })] };
  }),
  ReconcileSecret.decidedBy((world, { id }, { at }) => {
    // No row stays, because a git source would take it for a removal by hand if the variable comes back.
    if (isLeftOver(grants, world, id)) return { events: [SecretRemoved.of(id, {}), SecretForgotten.of(id, {})] };
    const secret = world.get(secrets, id);
    if (secret === undefined || at < (dueOf(secret.row) ?? Infinity)) return { events: [] };
    const { sealed, changes, untoldAfter } = secret.row;
    if (sealed === null) return { events: [SecretForgotten.of(id, {})] };
    const told = (progress: object) => SecretAnnounced.of(id, { revision: changes[0].revision, ...progress });
    return { events: announce(world, id, { at: changes[0].at, untoldAfter }, told) };
  }),
];

/** An operator can read any other secret through a workload that names it. So a reading gives nobody more than that. */
function readRefusal(world: World, id: string): Rejection | null {
  if (!supports(world, "secretReads")) return refuseFeature("secretReads");
  const purpose = purposeOf(id);
  if (purpose !== undefined)
    return reject(
      "forbidden",
      `secret ${id} is kept for ${purposes[purpose].receiver}, and members give it to nobody else`,
      `to replace it: aether secret set ${id} -`,
    );
  return sealedAt(world, id) === undefined ? noSecret(id) : null;
}

function needRefusal(grants: readonly SecretGrant[], world: World, id: string, { actor }: DecideContext): Rejection | null {
  const users = usersOf(grants, world, id);
  const holding = listHoldingVolumes(world, id);
  // A tenant is told no names, because a workload without a tenant can name a tenant's secret too.
  const isTenant = tenantOf(actor) !== undefined;
  const ofData = `the data in ${isTenant ? "a volume" : someOf(holding)} may need`;
  if (users.length > 0)
    return reject(
      "conflict",
      `secret ${id} is in use${isTenant ? "" : ` by ${someOf(users)}`}${holding.length > 0 ? `, and ${ofData} it` : ""}`,
      "with --force it is removed anyway, and their next start fails",
    );
  if (holding.length === 0) return null;
  return reject("conflict", `${ofData} the secret ${id}`, "remove that data first, or add --force to remove the secret anyway");
}

/** A running database does not take a new value of its secret, and would lock its clients out. */
function decideSetAlone(world: World, id: string, sealed: Sealed, [database]: ReturnType<ListKeepers>): Decision {
  if (database === undefined || isSameJson(sealedAt(world, id), sealed)) return decideSetSecret(world, id, sealed);
  return reject(
    "conflict",
    `secret ${id} is the password of ${database.service}, which would keep the earlier one`,
    `to change it in both: ${database.command}; to change only the secret: aether secret set ${id} - --force`,
  );
}

export function decideSetSecret(world: World, id: string, sealed: Sealed): Decision {
  const tenant = owningTenant(id);
  const row = world.get(secrets, id)?.row;
  if (tenant !== undefined && world.get(tenants, tenant) === undefined)
    return reject("not_found", `there is no tenant ${tenant}`, `to create it: aether tenant set ${tenant}`);
  if (isSameJson(row?.sealed, sealed)) return { events: [] };
  const locksTpm = sealedAt(world, id) === undefined ? null : tpmKeyRefusal(world, id);
  if (locksTpm !== null) return locksTpm;
  const locksBackups = repositoryPasswordRefusal(world, id, sealed);
  if (locksBackups !== null) return locksBackups;
  const set = SecretSet.of(id, { sealed });
  if (row?.sealed != null && listHolders(world, id).length > 0) return { events: [SecretValueKept.of(id, {}), set] };
  if (row !== undefined || world.countBy(secrets, "owner", ownerKey(tenant)) < limitOf(tenant)) return { events: [set] };
  const [oldest] = world.by(secrets, "removed", ownerKey(tenant)).toSorted((a, b) => a.at - b.at);
  return oldest === undefined ? tooManySecrets(tenant) : { events: [set, SecretForgotten.of(oldest.id, {})] };
}

/** Why so many new secrets would not fit, or null. A removed secret gives its place up. */
export function secretRoomRefusal(world: World, tenant: string | undefined, count: number): Rejection | null {
  return countSecrets(world, tenant) + count > limitOf(tenant) ? tooManySecrets(tenant) : null;
}

export const countSecrets = (world: World, tenant?: string): number =>
  world.countBy(secrets, "owner", ownerKey(tenant)) - world.countBy(secrets, "removed", ownerKey(tenant));

const limitOf = (tenant: string | undefined): number => (tenant === undefined ? secretsMax.cluster : secretsMax.tenant);

const tooManySecrets = (tenant: string | undefined): Rejection =>
  reject(
    "too_large",
    `a ${tenant === undefined ? "cluster" : "tenant"} has at most ${limitOf(tenant)} secrets`,
    "remove some first",
  );

export const secretController = (grants: readonly SecretGrant[]): Controller => ({
  name: "secrets",
  reconcile(world, wakeup) {
    const leftovers = reviewEach(world, wakeup, [secrets], (id) => (isLeftOver(grants, world, id) ? [id] : []));
    return [...new Set([...dueIds(wakeup, secrets.name), ...leftovers])].map((id) => ReconcileSecret.of(id, {}));
  },
});

const callerRefusal = (world: World, path: string, context: DecideContext): Rejection | null =>
  sees(context.actor, owningTenant(path)) ? actorRefusal(world, context) : noSecret(path);
