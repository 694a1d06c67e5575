/**
 * Since a backup, the name of an application's volume may have gone to a volume with another id. A restore must not leave both with that
 * name: no command could tell them apart, and the next deployment might mount either.
 */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { findNamesake, volumes } from "../../storage/volume/state.ts";

/** For a restored service or job. */
export function mountedNamesakeRefusal(before: World, after: World, application: string, spec: WorkloadSpec): Rejection | null {
  for (const { name, ofApplication } of spec.template.volumes) {
    const id = ofApplication?.id;
    if (id === undefined) continue;
    const namesake = findNamesake(before, id, { keptFor: application, shortName: name, tenant: spec.tenant ?? null });
    if (namesake === undefined) continue;
    const isRenamedBack = after.get(volumes, namesake)?.row.keptFor !== application && after.get(volumes, id) !== undefined;
    if (isRenamedBack) continue;
    return reject(
      "conflict",
      `${application}/${name} is another volume now than in the backup`,
      `first set the present one aside, with its data: aether app rename ${application} NAME; or restore other things, with --only`,
    );
  }
  return null;
}
