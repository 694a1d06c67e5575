/** Whether a workload is an object's, and how its owner changes and removes it. */
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { ifFound, type Aether } from "../aether/client.ts";
import { AetherError } from "../aether/connection.ts";
import type { KubeObject } from "../kube/objects.ts";
import type { Pass, Reconciled } from "../reconcile/controller.ts";
import { topic } from "../reconcile/topics.ts";
import { requireConsent } from "./consent.ts";
import { labelKeys, type Marks } from "./marks.ts";
import { removeUserData } from "./user-data.ts";

/** The pass must watch the workload. */
export interface WorkloadWork<T extends Reconciled> {
  readonly pass: Pass<T>;
  readonly aether: Aether;
  readonly marks: Marks;
}

/**
 * Another cluster of Kubernetes may have an object of this name, so the person who has applied the workload decides, also after a deletion
 * has taken its owner. `former`: the person under whom this very object has had it.
 */
export function isOwn(marks: Marks, { owner, state, spec: { labels } }: WorkloadShown, former?: string): boolean {
  if (owner === undefined ? labels[labelKeys.object] !== marks.labels[labelKeys.object] : !marks.isNamesake(owner)) return false;
  // A deletion takes the owner and removes the workload in one entry. Here somebody has taken only the owner.
  const isHandedOver = owner === undefined && state !== "removed" && state !== "stopping";
  return isHandedOver || [marks.person, former ?? marks.person].includes(labels[labelKeys.by] ?? "");
}

/** The next pass reads what came of it. Until then the status is about an earlier generation, which counts as in progress. */
export function again<T extends Reconciled>({ pass, marks }: WorkloadWork<T>): undefined {
  pass.context.topics.publish(topic.thing(marks.name));
}

type Request = Omit<NonNullable<Parameters<Aether["plans"]["make"]>[0]>["body"], "fit">;

/**
 * Throws the plan's first fault, and ends the pass if the plan puts a volume at stake that the object's annotation does not name. What it
 * returns applies the plan, unless the workload or its owner has changed since. A deletion gives no `object`: it keeps the volumes.
 */
export async function plan(aether: Aether, request: Request, object?: KubeObject): Promise<() => Promise<unknown>> {
  const { faults, revision, stakes } = await aether.plans.make({ body: { ...request, fit: false } });
  if (faults[0] !== undefined) throw new AetherError(faults[0].reason, faults[0].message, faults[0].hint);
  const consent = object === undefined ? {} : requireConsent(object, stakes);
  return () => aether.plans.apply({ body: { ...request, revision, ...consent } });
}

/**
 * The next step of a deletion: removes the workload as its owner, waits until no instance runs, purges it unless `volumes` is false and it
 * has some, and takes the finalizer away. Resolves with the workload while that is stopping.
 */
export async function removeWorkload<T extends Reconciled>(
  work: WorkloadWork<T>,
  volumes: boolean,
  whyKept: (workload: WorkloadShown) => Promise<string | undefined>,
): Promise<WorkloadShown | undefined> {
  const { pass, aether, marks } = work;
  const workload = await ifFound(aether.workloads.get(marks.name));
  const leave = (why: string): Promise<undefined> => {
    pass.context.recorder.record(pass.object, "Warning", "WorkloadLeft", `workload ${marks.name} stays: ${why}`);
    return pass.removeFinalizer();
  };
  if (workload !== undefined) {
    const why = await whyKept(workload);
    if (why !== undefined) return leave(why);
    if (workload.owner !== undefined) {
      const commit = await plan(aether, { objects: [], owner: workload.owner.replace(/@.*/, ""), prune: true });
      await commit();
      return again(work);
    }
    if (workload.state === "stopping") return workload;
    if (workload.state !== "removed") return leave("it has no owner any more");
    if (volumes || (workload.volumes.length === 0 && workload.rootDisks === undefined))
      await ifFound(aether.workloads.remove(marks.name, { body: { purge: true, volumes }, ifVersion: workload.version }));
  }
  await removeUserData(aether, marks.userData);
  return pass.removeFinalizer();
}
