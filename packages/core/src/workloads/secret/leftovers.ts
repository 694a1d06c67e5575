/**
 * Decides when a value of a project is removed (docs/internals/workloads.md): once nothing runs with it, no
 * rollback can return to it, and no data may need it. What an upgrade has sealed is a project's too. What somebody has set by hand stays.
 */
import { services } from "../../delivery/application/state.ts";
import { deploymentsOf } from "../../delivery/deployment/state.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import type { World } from "../../kernel/world.ts";
import { listRenamedFrom } from "../names/application-names.ts";
import { secretPathsOf } from "../spec/secrets.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { workloads } from "../workload/state.ts";
import { usersOf } from "./grants.ts";
import { listHoldingVolumes } from "./holders.ts";
import { otherVariablesName } from "./names.ts";
import { repositoryPasswordRefusal } from "./repository-password.ts";
import { secrets } from "./state.ts";

export function isLeftOver(grants: readonly SecretGrant[], world: World, path: string): boolean {
  const application = world.get(secrets, path)?.row.project?.application;
  // A removed workload counts too, because a restore can bring it back.
  if (application === undefined || world.countBy(workloads, "secret", path) > 0) return false;
  if (path.endsWith(`/${otherVariablesName}`)) return world.countBy(services, "application", application) === 0;
  if (listKeptSpecs(world, application).some(({ template, tenant }) => secretPathsOf(template, tenant).includes(path)))
    return false;
  if (usersOf(grants, world, path).length > 0 || repositoryPasswordRefusal(world, path, null) !== null) return false;
  return listHoldingVolumes(world, path).length === 0;
}

/** Those of deployments and restores under way, and those that a rollback can bring back. */
function listKeptSpecs(world: World, application: string): readonly WorkloadSpec[] {
  const own = [...world.by(services, "application", application), ...listRenamedFrom(world, application)];
  const releases = own.flatMap(({ id, row }) => [
    row.stable,
    row.previous,
    row.restored,
    ...deploymentsOf(world, id).map((each) => each.row.release),
  ]);
  const names = new Set([application, ...own.map(({ row }) => row.application)]);
  const jobs = [...names].flatMap((name) => world.by(workloads, "application", name));
  const ofJobs = jobs.flatMap(({ row }) => [row.staged?.spec, row.released?.previous]);
  return [...releases.map((release) => release?.spec), ...ofJobs].filter((spec) => spec != null);
}
