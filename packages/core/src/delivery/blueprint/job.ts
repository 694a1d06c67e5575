/** One entry of `[[jobs]]`: a workload file of a job, with `schedule` or `before`. */
import type { Path } from "../../config/toml/positions.ts";
import { jobFaults, type DeclaredJob } from "../release/job.ts";
import type { ParsedWorkload } from "../../workloads/file/parse.ts";
import type { WorkloadReader } from "../../workloads/file/reader.ts";
import { toSpec } from "../../workloads/file/to-spec.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { jobKeys } from "./schema.ts";
import { readWorkload, type ParsedService, type Shared } from "./service.ts";
import { laid } from "./stages.ts";
import { readTable, type Table } from "./tables.ts";
import { withMounts, type VolumeMount } from "./volumes.ts";
import { withFailover } from "./failover.ts";

export interface ParsedJob {
  readonly name: string;
  readonly renamedFrom?: string;
  readonly before: readonly string[] | undefined;
  readonly workload: ParsedWorkload;
  readonly mounts?: readonly VolumeMount[];
}

export const declaredJob = ({ name, before, mounts }: ParsedJob, spec: WorkloadSpec): DeclaredJob => ({
  name,
  spec: { ...withMounts(spec, mounts), ...(before && { before }) },
});

export function readJobs(
  reader: WorkloadReader,
  tables: readonly Table[],
  services: readonly ParsedService[],
  shared: Shared,
): readonly ParsedJob[] {
  const jobs = tables.map((table, at) => readJob(reader, table, ["jobs", at], shared));
  // What is wrong with one key would be reported again as a fault of the whole.
  if (reader.faults.length > 0) return jobs;
  const faults = jobFaults(
    jobs.map((job) => declaredJob(job, toSpec(job.workload.file, {}))),
    services.map(({ name, workload }) => ({ name, content: { spec: toSpec(workload.file, {}) } })),
  );
  for (const { at, key, message, hint } of faults) reader.fault(["jobs", at, key], message, hint);
  return jobs;
}

function readJob(reader: WorkloadReader, written: Table, path: Path, shared: Shared): ParsedJob {
  const { name: _name, renamed_from: _renamedFrom, before: _before, tenant, type = "job", ...table } = written;
  const { name = "", renamed_from: renamedFrom, before = [] } = readTable(reader, written, jobKeys, path, Object.keys(written));
  if (tenant !== undefined) reader.fault([...path, "tenant"], "a job has no tenant", "move it to the top of the file");
  if (type !== "job") reader.fault([...path, "type"], "an entry of [[jobs]] is a job", "leave type out");
  const environment = laid(shared.environment, table["environment"]);
  const filled = { ...table, type: "job", ...(environment !== undefined && { environment }) };
  const workload = readWorkload(reader, withFailover(filled, shared.failoverMs), path, shared.around);
  return {
    name,
    ...(renamedFrom !== undefined && { renamedFrom }),
    before: before.length === 0 ? undefined : [...new Set(before)],
    workload,
  };
}
