/** What a scope would open besides its applications, because they have it already. Whoever grants the scope is told. */
import { readCopy } from "../../delivery/copies/parts.ts";
import type { AccessScope } from "../../kernel/access-rights.ts";
import type { Reach } from "../../identity/operator/routes.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World, Stored } from "../../kernel/world.ts";
import { listClaims, type Claim } from "./claims.ts";
import { volumes, writerOf } from "../../storage/volume/state.ts";
import { listApplications, ownsVolume } from "../../workloads/scope/ownership.ts";
import { usersOf } from "../../workloads/secret/grants.ts";
import { otherVariablesName, projectFolder } from "../../workloads/secret/names.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { isOwnSecret } from "./secrets.ts";
import { someOf } from "../../kernel/text/some-of.ts";

/** An instance can use these. The other claims let it reach nothing. */
const usableKinds: ReadonlySet<Claim["kind"]> = new Set(["secret", "service", "volume", "backup"]);

const namedMax = 20;

export function listReach(registry: Registry, world: World, scope: AccessScope): readonly Reach[] {
  return listApplications(world, scope).map((application) => {
    const held = readCopy(world, application).parts;
    const claims = held.flatMap((part) => listClaims({ registry, scope, world, after: world, held }, part));
    return {
      application,
      hostAccess: listTexts(claims.filter(({ kind }) => kind === "host-access")),
      shared: listTexts(claims.filter(({ kind }) => usableKinds.has(kind))),
    };
  });
}

/** What no running application shows, and a deployment could take up: the volumes of removed services, and secrets that nothing uses. */
export function warnOfLeftovers(registry: Registry, world: World, scope: AccessScope): readonly string[] {
  const keptVolumes = [...world.all(volumes)].filter(
    (volume) =>
      volume.row.wanted === "kept" &&
      ownsVolume(world, scope, volume.id) &&
      isRemoved(world.get(workloads, writerOf(volume))?.row.wanted ?? "purged"),
  );
  // No workload ever names a project's other variables, so they are left over only when the application is gone.
  const ofProjects = new Set(listApplications(world, scope).map((name) => projectFolder(name) + otherVariablesName));
  const unusedSecrets = [...world.all(secrets)].filter(
    ({ id, row }) =>
      row.sealed !== null &&
      !ofProjects.has(id) &&
      isOwnSecret(registry, world, scope, id) &&
      usersOf(registry.secretGrants ?? [], world, id).length === 0,
  );
  return [...warnOf("the data that removed services have left in", keptVolumes), ...warnOf("the unused secrets", unusedSecrets)];
}

function warnOf(what: string, things: readonly Stored[]): readonly string[] {
  if (things.length === 0) return [];
  const ids = things.map(({ id }) => id).toSorted();
  return [`this access includes ${what} ${someOf(ids, namedMax)}`];
}

const listTexts = (claims: readonly Claim[]): readonly string[] => [...new Set(claims.map(({ text }) => text))];
