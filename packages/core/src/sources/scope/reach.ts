/** What a scope would open besides its applications, because they have it already. Whoever grants the scope is told. */
import { services } from "../../delivery/application/state.ts";
import { readCopy } from "../../delivery/copies/parts.ts";
import type { AccessScope } from "../../identity/scope/patterns.ts";
import type { Reach } from "../../identity/operator/routes.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import { confineWorld } from "../../workloads/scope/confined-world.ts";
import { listClaims, type Claim } from "./claims.ts";

/** An instance can use these. The other claims let it reach nothing. */
const usableKinds: ReadonlySet<Claim["kind"]> = new Set(["secret", "service", "volume", "backup"]);

export function listReach(registry: Registry, world: World, scope: AccessScope): readonly Reach[] {
  const names = new Set(Array.from(confineWorld(world, scope).all(services), ({ row }) => row.application));
  return [...names].toSorted().map((application) => {
    const held = readCopy(world, application).parts;
    const claims = held.flatMap((part) => listClaims({ registry, scope, world, after: world, held }, part));
    return {
      application,
      hostAccess: listTexts(claims.filter(({ kind }) => kind === "host-access")),
      shared: listTexts(claims.filter(({ kind }) => usableKinds.has(kind))),
    };
  });
}

const listTexts = (claims: readonly Claim[]): readonly string[] => [...new Set(claims.map(({ text }) => text))];
