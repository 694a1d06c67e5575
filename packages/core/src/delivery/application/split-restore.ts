/** A restore of single things, from a backup with other names, must not leave one half of an application under each name. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { scopedNamesIn } from "../../workloads/names/names.ts";
import { applicationVolumeIds } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { services, type Service } from "./state.ts";
import { isRenameBetween } from "../rename/former-names.ts";

/** `changed`: the ids of the restored services. */
export function splitRefusal(before: World, after: World, changed: ReadonlySet<string>): Rejection | null {
  for (const id of changed) {
    const old = before.get(services, id);
    const next = after.get(services, id);
    if (old === undefined || next === undefined || !isRenameBetween(old, next)) continue;
    const from = old.row.application;
    const to = next.row.application;
    const [left] = from === to ? [] : listLeftBehind(before, after, from, next);
    if (left === undefined) continue;
    return reject(
      "conflict",
      `${id} would be part of ${to} again, and ${left} would stay in ${from}`,
      `restore all of the application, or first: aether app rename ${from} ${to}`,
    );
  }
  return null;
}

/** The ids of the services and jobs that stay in the application, and of its volumes that the restored service mounts. */
function listLeftBehind(before: World, after: World, application: string, { row }: Service): readonly string[] {
  const isStaying = (id: string): boolean => {
    const service = after.get(services, id)?.row;
    if (service !== undefined) return service.application === application && !service.removing;
    const job = after.get(workloads, id)?.row;
    return job?.spec.application === application && job.wanted !== "removed";
  };
  const parts = scopedNamesIn(before, application).filter(({ id, tenant }) => tenant === row.tenant && isStaying(id));
  const release = row.restored ?? row.stable;
  const mounted = release === null ? [] : applicationVolumeIds(release.spec.template);
  return [...parts.map(({ id }) => id), ...mounted.filter((id) => after.get(volumes, id)?.row.keptFor === application)];
}
