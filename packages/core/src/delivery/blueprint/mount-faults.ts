/** The rules of an application's volumes that need the services and jobs as they were read. */
import { isTable } from "../../config/toml/file.ts";
import type { WorkloadReader } from "../../workloads/file/reader.ts";
import { toSpec } from "../../workloads/file/to-spec.ts";
import { applicationVolumeFaults } from "../../workloads/spec/volume-rules.ts";
import { sharingFault, type Mount } from "../release/application-volume.ts";
import type { ParsedJob } from "./job.ts";
import type { ParsedService } from "./service.ts";
import { withMounts, type SharedVolumes } from "./volumes.ts";

interface Users {
  readonly services: readonly ParsedService[];
  readonly jobs?: readonly ParsedJob[];
}

/** Gives the services and jobs their `mounts`, and reports the mounts that cannot work. */
export function checkMounts<B extends Users>(reader: WorkloadReader, volumes: SharedVolumes, blueprint: B): B {
  const isReadable = reader.faults.length === 0;
  const mountsByVolume = new Map<string, Mount[]>();
  const withOwnMounts = <U extends ParsedService | ParsedJob>(list: string, user: U, at: number): U => {
    const table = (volumes.tree[list] as readonly unknown[])[at];
    const mounts = isTable(table) ? volumes.mountsOf(table) : [];
    // What is wrong with one key would be reported again as a fault of the whole.
    if (mounts.length === 0 || !isReadable) return user;
    const spec = withMounts(toSpec(user.workload.file, {}), mounts);
    for (const [place, entry] of spec.template.volumes.entries()) {
      if (entry.ofApplication === undefined) continue;
      const path = [list, at, "volumes", place];
      for (const [key, message, hint] of applicationVolumeFaults(entry, spec)) reader.fault([...path, ...key], message, hint);
      const earlier = mountsByVolume.get(entry.name) ?? [];
      const all = [...earlier, { user: user.name, template: spec.template, entry }];
      mountsByVolume.set(entry.name, all);
      const fault = sharingFault(earlier) === null ? sharingFault(all) : null;
      if (fault !== null) reader.fault(path, fault.message, fault.hint);
    }
    return { ...user, mounts };
  };
  const services = blueprint.services.map((service, at) => withOwnMounts("services", service, at));
  const jobs = blueprint.jobs?.map((job, at) => withOwnMounts("jobs", job, at));
  return { ...blueprint, services, ...(jobs && { jobs }) };
}
