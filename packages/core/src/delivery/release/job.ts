/** A job of a blueprint. It runs as the workload of its name. */
import * as Schema from "effect/Schema";
import { listNeededServices } from "../../workloads/spec/bindings.ts";
import { Name, WorkloadSpec } from "../../workloads/spec/spec.ts";
import type { DeclaredService } from "./release.ts";

export const jobsMax = 32;

/** Its spec has either `schedule` or `before`. */
export const DeclaredJob = Schema.Struct({ name: Name, spec: WorkloadSpec });
export type DeclaredJob = typeof DeclaredJob.Type;

export interface JobFault {
  /** The job's place in the blueprint. */
  readonly at: number;
  readonly key: "name" | "before" | "uses";
  readonly message: string;
  readonly hint: string;
}

type Service = { readonly name: string; readonly content: Pick<DeclaredService["content"], "spec"> };

/**
 * The services that wait for this job: those that `before` names, and those that use one of them. The latter would wait anyway, and miss
 * their own deadlines.
 */
export function heldBy({ before = [] }: WorkloadSpec, services: readonly Service[]): ReadonlySet<string> {
  const held = new Set(before.filter((name) => services.some((each) => each.name === name)));
  for (const used of held)
    for (const { name, content } of services) if (listNeededServices(content.spec.template).includes(used)) held.add(name);
  return held;
}

/** The rules that span a blueprint's jobs and services. */
export function* jobFaults(jobs: readonly DeclaredJob[], services: readonly Service[]): Iterable<JobFault> {
  const names = services.map(({ name }) => name);
  for (const [at, { name, spec }] of jobs.entries()) {
    const fault = (key: JobFault["key"], message: string, hint: string): JobFault => ({ at, key, message, hint });
    if (names.includes(name.replace(/-r\d+$/, "")) || names.includes(name) || jobs.findIndex((job) => job.name === name) < at)
      yield fault("name", `the name ${name} is taken by a service, its releases or another job`, "give the job its own name");
    if (spec.schedule === undefined && spec.before === undefined)
      yield fault("before", `nothing says when ${name} runs`, `write schedule = "30 2 * * *", or before = ["${names[0]}"]`);
    if (spec.schedule !== undefined && spec.before !== undefined)
      yield fault("before", `${name} has a schedule as well`, "write only one of the two, or two jobs");
    for (const unknown of spec.before?.filter((each) => !names.includes(each)) ?? [])
      yield fault("before", `the blueprint has no service ${unknown}`, `write one of ${names.join(", ")}`);
    if (spec.before === undefined) continue;
    if (spec.replicas === 0) yield fault("before", `${name} has no instance`, "leave replicas out");
    // Jobs run in the order of the blueprint, so a service that waits for a later one waits for this one, too.
    for (const later of jobs.slice(at)) {
      const held = heldBy(later.spec, services);
      const used = listNeededServices(spec.template).find((each) => held.has(each));
      if (used === undefined) continue;
      yield later.name === name
        ? fault("uses", `${name} uses ${used}, which waits for ${name}`, `take ${used} out of uses, or change before`)
        : fault("uses", `${name} uses ${used}, which waits for the later job ${later.name}`, `write ${later.name} first`);
      break;
    }
  }
}
