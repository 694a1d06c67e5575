/** Who uses a secret, and so which agents may have it. */
import { agents } from "../../cluster/agent/state.ts";
import { parseSecretReference } from "../../config/references.ts";
import type { World } from "../../kernel/world.ts";
import { incomingAt } from "../../migration/vm/state.ts";
import { templateOf } from "../placement/decide.ts";
import { placements } from "../placement/state.ts";
import { secretPathsOf } from "../spec/secrets.ts";
import { successors } from "../successor/state.ts";
import { workloads } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { loginPathsOf } from "./registry-login.ts";
import type { SecretGrant } from "../../kernel/domain.ts";

export const workloadGrant: SecretGrant = {
  pathsFor(world, agent) {
    const own = world
      .by(placements, "node", agent)
      .filter(({ row }) => row.incarnation === world.get(agents, agent)?.row.incarnation);
    const ofPlacements = [...own, ...incomingAt(world, agent)].flatMap(({ row }) => {
      const template = row.stop === null ? templateOf(world, row) : undefined;
      if (template === undefined) return [];
      return [...secretPathsOf(template, row.tenant), ...loginPathsOf(template.image, row.tenant)];
    });
    const ofSuccessors = world.by(successors, "node", agent).flatMap(({ row }) => {
      if (row.inputs === undefined || row.incarnation !== world.get(agents, agent)?.row.incarnation) return [];
      const paths = row.inputs.secrets.flatMap((text) => parseSecretReference(text)?.path ?? []);
      return [...paths, ...loginPathsOf(row.inputs.image, row.tenant)];
    });
    return [...ofPlacements, ...ofSuccessors];
  },
  usersOf: (world, path) =>
    world.by(workloads, "secret", path).flatMap(({ id, row }) => (isRemoved(row.wanted) ? [] : `workload ${id}`)),
};

export const usersOf = (grants: readonly SecretGrant[], world: World, path: string): readonly string[] =>
  grants.flatMap((grant) => grant.usersOf(world, path));
