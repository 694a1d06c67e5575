/** Secrets and services that a file names, and that the cluster lacks. They may come later, so this only warns. */
import { nearest } from "@aether/core/internal/kernel/nearest";
import { nameInApplication } from "@aether/core/internal/workloads/names/words";
import { roleAddressName, roleNamesOf } from "@aether/core/internal/workloads/spec/roles";
import { inTenant, referencesIn, secretPathsOf } from "@aether/core/internal/workloads/spec/secrets";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, type Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { orNull } from "../../base/placement/read.ts";

export interface Named {
  readonly name: string;
  readonly spec: WorkloadSpec;
}

/** `all`: what one file declares. `ownTenant`: the caller's. `comingSecrets` count as set. What cannot be read gives no warning. */
export async function unknownNames(
  api: Api,
  all: readonly Named[],
  tenant?: string,
  ownTenant?: string,
  comingSecrets: readonly string[] = [],
  seesAllServices = true,
): Promise<readonly string[]> {
  return (
    await Promise.all([
      unknownSecrets(api, all, comingSecrets, tenant, ownTenant),
      seesAllServices ? unknownServices(api, all, tenant) : [],
    ])
  ).flat();
}

async function unknownSecrets(
  api: Api,
  all: readonly Named[],
  coming: readonly string[],
  tenant?: string,
  ownTenant?: string,
): Promise<readonly string[]> {
  const ofBackup = ({ backup }: WorkloadSpec) =>
    referencesIn(Object.values(backup?.repository ?? {}), tenant).map(({ path }) => path);
  const wanted = new Set(all.flatMap(({ spec }) => [...secretPathsOf(spec.template, tenant), ...ofBackup(spec)]));
  if (wanted.size === 0) return [];
  const [listed, declared] = await Promise.all([orNull(clientOf(api).secrets.list()), orNull(clientOf(api).secretStores.list())]);
  if (listed === null) return [];
  const known = [
    ...listed.secrets.map(({ name }) => inTenant(name, ownTenant)),
    ...coming.flatMap((name) => [ownTenant, tenant].map((owner) => inTenant(name, owner))),
  ];
  const isInStore = (path: string): boolean => declared?.stores.some(({ prefix }) => path.startsWith(prefix)) === true;
  const folder = inTenant("", tenant);
  const written = known.filter((path) => path.startsWith(folder)).map((path) => path.slice(folder.length));
  return [...wanted]
    .filter((path) => !known.includes(path) && !isInStore(path))
    .map((path) => {
      const near = nearest(path.slice(folder.length), written);
      const name = path.slice(inTenant("", ownTenant).length);
      // A tenant's people cannot list the stores.
      const where = declared === null ? "a secret store or a node's file" : "a node's file";
      const hint = near === undefined ? `unless ${where} has it: aether secret set ${name} -` : `did you mean ${near}?`;
      return `the cluster has no secret ${name}; ${hint}`;
    });
}

async function unknownServices(api: Api, all: readonly Named[], tenant?: string): Promise<readonly string[]> {
  // On one of its `networks` a container is reached at any port.
  const isReached = ({ ports, container }: WorkloadSpec["template"]) => ports.length > 0 || container?.networks !== undefined;
  const own = all
    .filter(({ spec }) => spec.type !== "job" && isReached(spec.template))
    .flatMap(({ name, spec }) => [name, ...roleNamesOf(spec.template).map((role) => roleAddressName(name, role))]);
  const wanted = all.flatMap(({ name: user, spec }) =>
    (spec.template.uses ?? []).flatMap((used) => (own.includes(used) ? [] : { user, used })),
  );
  if (wanted.length === 0) return [];
  const [workloads, released] = await Promise.all([
    orNull(
      allItems(
        api,
        listRoute("services", "list", "services", ({ name }) => name),
      ),
    ),
    orNull(
      allItems(
        api,
        listRoute("applications", "list", "services", ({ name }) => name),
      ),
    ),
  ]);
  if (workloads === null) return [];
  const visible = [...(released?.items ?? []), ...workloads.items].filter((one) => tenant === undefined || one.tenant === tenant);
  const ofRoles = workloads.items.filter((one) => visible.includes(one)).flatMap(({ roles = {} }) => Object.values(roles));
  const known = [...own, ...ofRoles, ...visible.flatMap((one) => [one.name, nameInApplication(one)])];
  // The cluster itself refuses a full name that leads nowhere.
  return wanted
    .filter(({ used }) => !known.includes(used) && !used.includes("/"))
    .map(({ user, used }) => {
      if (all.some(({ name }) => name === used)) return `${user} uses ${used}, which is a job or has no ports`;
      const near = nearest(used, known);
      return `${user} uses ${used}, and there is no such service; ${near === undefined ? "see: aether service list" : `did you mean ${near}?`}`;
    });
}
