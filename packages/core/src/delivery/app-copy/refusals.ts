/** What refuses a copy, besides the refusals of its deployment. */
import { theCluster } from "../../cluster/cluster/state.ts";
import { isNetworkEnforced } from "../../cluster/cluster/port-policy.ts";
import { oidcProviders } from "../../identity/login/provider.ts";
import { operators } from "../../identity/operator/state.ts";
import { trustRules } from "../../identity/pipeline/state.ts";
import { coversApplication, type AccessScope } from "../../kernel/access-rights.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { noReservation, plus } from "../../workloads/bid/protocol.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { grantsSecret } from "../../workloads/scope/ownership.ts";
import { purposeOf } from "../../workloads/secret/names.ts";
import { services } from "../application/state.ts";
import { findLifetime } from "../copies/lifetime.ts";
import type { Question } from "../copies/shapes.ts";
import type { CopyBlueprint } from "./blueprint.ts";
import type { CopyRequest } from "./commands.ts";
import { copiedPathOf } from "./secrets.ts";
import type { AppCopyPlan } from "./shapes.ts";
import { appCopies } from "./state.ts";

/** The cluster reads secrets in these folders, and a copy's secrets lie in the folder of its name. */
const reservedFolders = ["tenants", "entrances", "registries"];

/** Only a dry run passes for the name of an earlier copy, so that its plan can be shown before that copy is deleted. */
export function nameRefusal(world: World, actor: Identity, request: CopyRequest): Rejection | null {
  const { id: name, original, mask, dryRun } = request;
  const otherName = "choose another name for the copy";
  if (reservedFolders.includes(name) || purposeOf(`${name}/`) !== undefined)
    return reject("invalid", `the cluster keeps its own secrets under ${name}/`, otherName);
  const earlier = world.get(appCopies, name)?.row;
  const [service] = world.by(services, "application", name);
  const holder = service?.row ?? earlier;
  if (holder === undefined) return null;
  if (!sees(actor, holder.tenant)) return reject("conflict", `the name ${name} is taken`, otherName);
  if (service === undefined)
    return reject(
      "conflict",
      `the volumes of an earlier ${name} are not deleted yet`,
      `${otherName}, or see: aether volume list`,
    );
  const lifetime = findLifetime(world, name);
  if (lifetime?.isOver === true) return reject("conflict", `${name} is being deleted`, "try again in a moment");
  // A file that was deployed over the copy has ended its lifetime, and made it an application like any other.
  if (earlier?.original !== original || lifetime === undefined)
    return reject("conflict", `${name} exists, and is no copy that was restored from ${original}`, otherName);
  const removal = `aether app expire ${name}`;
  if (earlier.mask !== undefined && mask === undefined)
    return reject("conflict", `${name} is a masked copy, and this one would not be`, `add --mask, or first: ${removal}`);
  return dryRun === true ? null : reject("conflict", `the copy ${name} exists`, `to delete it first: ${removal}`);
}

export function networkRefusal(world: World, { internet }: CopyRequest): Rejection | null {
  if (internet === true || isNetworkEnforced(world)) return null;
  const isLocal = theCluster(world)?.row.provider === "local";
  const cause = isLocal ? "a local cluster has no firewall" : "this cluster's network is not enforced";
  return reject(
    "conflict",
    `${cause}, so nothing would keep the copy from sending mail or using the original's keys`,
    `if you accept that, add --internet${isLocal ? "" : "; see: aether network status"}`,
  );
}

/** Without an enforced network, an address of the original leads there. `questions` are those of the copy's deployment. */
export function reachRefusal(world: World, { originals }: CopyBlueprint, questions: readonly Question[]): Rejection | null {
  if (isNetworkEnforced(world)) return null;
  const hint = "only an enforced network keeps it from the original; see: aether network status";
  const mention = questions.find(({ key }) => key.startsWith("service:"));
  if (mention !== undefined) return reject("conflict", `${mention.text}, whose address stands in its settings`, hint);
  const clustered = originals.find(({ release }) => release.spec.template.peers !== undefined);
  if (clustered === undefined) return null;
  return reject("conflict", `the data of ${clustered.name} may hold the addresses of the original's peers`, hint);
}

/** A scope names applications by patterns, so the copy's name alone could hand the original's data and secrets to somebody. */
export function readerRefusal(world: World, request: CopyRequest, { secrets }: CopyBlueprint): Rejection | null {
  const { id: name, original } = request;
  const opensCopy = (scope: AccessScope): boolean =>
    coversApplication(scope, name) ||
    secrets.copied.some((path) => grantsSecret(scope, copiedPathOf(name, path)) && !grantsSecret(scope, path));
  const reader = listScopes(world).find(({ scope }) => opensCopy(scope) && !coversApplication(scope, original));
  if (reader === undefined) return null;
  const message = `${reader.holder} has access to ${name} and not to ${original}, and would get its data`;
  return reject("conflict", message, "choose another name for the copy");
}

function listScopes(world: World): readonly { readonly holder: string; readonly scope: AccessScope }[] {
  const people = [...world.all(operators)].filter(({ row }) => row.revoked === null);
  const groups = [...world.all(oidcProviders)].flatMap(({ row }) => row.grants);
  const all = [
    ...people.map(({ id, row }) => ({ holder: id, scope: row.scope })),
    ...groups.map(({ group, scope }) => ({ holder: `the group ${group}`, scope })),
    ...Array.from(world.all(trustRules), ({ id, row }) => ({ holder: `the trust rule ${id}`, scope: row.rule.scope })),
  ];
  return all.flatMap(({ holder, scope }) => (scope === undefined ? [] : { holder, scope }));
}

/** A deployment only waits for its quota, but the copy's volumes would be filled beyond it. */
export function quotaRefusal(world: World, tenant: string, { room, services: planned }: AppCopyPlan): Rejection | null {
  const account = sumAccount(world, "tenant", tenant);
  const instances = planned.reduce((sum, service) => sum + service.instances, account.instances);
  const excess = quotaExcess(world, tenant, { reserved: plus(account.reserved, { ...noReservation, ...room }), instances });
  return excess && reject("conflict", `with the copy, ${excess.detail}`, `see: aether tenant show ${tenant}`);
}
