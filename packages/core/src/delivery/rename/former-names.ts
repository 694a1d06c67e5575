/** What follows from the names that services have had. Files, releases and programs may still use those. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { joinFullName, splitFullName } from "../../workloads/names/names.ts";
import { storeFor } from "../../workloads/secret-store/state.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { repositorySecretsOf } from "../../workloads/spec/backup.ts";
import { inTenant, secretPathsOf } from "../../workloads/spec/secrets.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { services, type Service } from "../application/state.ts";
import type { Application } from "../../workloads/names/application-names.ts";

/** The services that were once part of an application of this name, and are now another's. */
export const findRenamedAway = (world: World, { name, tenant }: Application): readonly Service[] =>
  world
    .by(services, "formerApplication", name)
    .filter(({ row }) => row.tenant === tenant && row.application !== name && !row.removing);

/** Whether one service is the other under an earlier name. A restore may undo a rename, so the order does not matter. */
export function isRenameBetween(one: Service, other: Service): boolean {
  const wasCalled = ({ row }: Service, earlier: Service): boolean =>
    row.formerNames?.includes(joinFullName(earlier.row.application, earlier.row.shortName ?? earlier.id)) === true;
  return wasCalled(one, other) || wasCalled(other, one);
}

/**
 * A path that is made from a name changes with it, as with `${env:app.name}` or in a Compose file. The secret would then be generated
 * anew, or taken from a developer's file, while the database still has the old password.
 */
export function movedSecretRefusal(world: World, application: Application, specs: readonly WorkloadSpec[]): Rejection | null {
  const renames = listRenamedWords(world, application);
  if (renames.length === 0) return null;
  const tenant = application.tenant ?? undefined;
  const paths = specs.flatMap(({ template, backup }) => [
    ...secretPathsOf(template, tenant),
    ...repositorySecretsOf(backup, tenant),
  ]);
  for (const path of paths.filter((each) => (sealedAt(world, each) ?? storeFor(world, each)) === undefined)) {
    // The folder of a tenant's secrets is no name of its application, and nothing outside it may be looked at.
    const folder = inTenant("", tenant);
    const earlier = renames
      .map((words) => folder + path.slice(folder.length).replaceAll(/(?<=^|\/)[^/.]+/g, (word) => words.get(word) ?? word))
      .find((each) => path.startsWith(folder) && sealedAt(world, each) !== undefined);
    if (earlier === undefined) continue;
    const hint = `a rename moves no secret. ${adviseOnSecret(world, application, earlier)}, or set the new one: aether secret set ${path} -`;
    return reject("conflict", `the secret ${path} does not exist; before the rename it was ${earlier}`, hint);
  }
  return null;
}

function adviseOnSecret(world: World, { name }: Application, earlier: string): string {
  const formerNames = world.by(services, "application", name).flatMap(({ row }) => row.formerNames ?? []);
  const words = earlier.split(/[/.]/);
  const dataName = formerNames
    .map((each) => splitFullName(each).application)
    .find((each) => each !== name && words.includes(each ?? name));
  if (dataName === undefined) return "Write the old path in the file";
  return `If its path has \${env:app.name}, write data_name = "${dataName}" beside name = "${name}". Otherwise write the old path`;
}

/** For each former name of a service: what its present name, its application's, or both were then. */
function listRenamedWords(world: World, { name: application, tenant }: Application): readonly ReadonlyMap<string, string>[] {
  const own = world.by(services, "application", application).filter(({ row }) => row.tenant === tenant);
  return own.flatMap(({ id, row: { shortName = id, formerNames = [] } }) =>
    formerNames.map(splitFullName).flatMap((former) => {
      const ofApplication = [application, former.application ?? application] as const;
      const ofService = [shortName, former.name] as const;
      return [new Map([ofApplication]), new Map([ofService]), new Map([ofService, ofApplication])];
    }),
  );
}
