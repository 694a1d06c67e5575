/** An AetherVirtualDeployment is one workload, which it owns. Every step can be repeated, and nothing is remembered between two passes. */
import type { WorkloadShown } from "@aether/core/internal/workloads/scheduler/shapes";
import { ifFound, type Aether } from "../aether/client.ts";
import { AetherError } from "../aether/connection.ts";
import { findOwner, hasPauseAnnotation, isMovedAway } from "../kinds/provider.ts";
import { aetherMachines } from "../kinds/resources.ts";
import type { VirtualDeployment } from "../kinds/virtual-deployment.ts";
import type { Pass } from "../reconcile/controller.ts";
import { paused, ready, stalled, working, type Outcome } from "../reconcile/outcome.ts";
import { topic } from "../reconcile/topics.ts";
import { labelKeys, marksOf, type Marks } from "./marks.ts";
import { describeWorkload, noWorkload, showWorkload, stoppingText } from "./status.ts";
import { readUserData, removeUserData } from "./user-data.ts";
import { buildSpec, specDigest } from "./workload-spec.ts";

/** What an AetherMachine that owns the object demands. `isProvisioned`: its machine has run, perhaps under another cluster of Kubernetes. */
export interface Parent {
  readonly isPaused: boolean;
  readonly isProvisioned: boolean;
}

interface Work {
  readonly pass: Pass<VirtualDeployment>;
  readonly aether: Aether;
  readonly marks: Marks;
  readonly parent: Parent | undefined;
}

export async function reconcileDeployment(
  pass: Pass<VirtualDeployment>,
  parent: Parent | undefined,
): Promise<Outcome | undefined> {
  if (parent?.isPaused === true || hasPauseAnnotation(pass.object)) return paused;
  const aether = pass.connect();
  const marks = marksOf(pass.object.metadata, aether.access());
  const { workload: known = marks.name } = pass.object.status ?? {};
  // Going on would make a second machine, or take the first for deleted.
  if (known !== marks.name)
    return stalled(
      "CredentialsChanged",
      `its workload ${known} is of another tenant than the namespace's credentials; put those of that tenant back`,
    );
  pass.watch(topic.thing(marks.name));
  const work = { pass, aether, marks, parent };
  return pass.isDeleted ? remove(work) : converge(work);
}

async function converge(work: Work): Promise<Outcome | undefined> {
  const { pass, aether, marks, parent } = work;
  await pass.addFinalizer();
  const { spec } = pass.object;
  const workload = await ifFound(aether.workloads.get(marks.name));
  if (workload !== undefined && !isOwn(work, workload)) {
    const whose = workload.owner === undefined ? "was made by somebody else" : `belongs to the owner ${workload.owner}`;
    const next =
      workload.owner === undefined ? "remove that" : `to hand it over: aether fleet owner remove workload/${marks.name}`;
    return stalled("Conflict", `workload ${marks.name} ${whose}; ${next}`, { again: "retry" });
  }
  const isStopWanted = spec.desiredState === "Stopped";
  if (workload === undefined || workload.state === "removed") {
    // A second machine of this name would boot with a spent token, and pass for the first.
    if (parent?.isProvisioned === true)
      return stalled("MachineLost", `workload ${marks.name} is gone; delete its Machine`, { status: noWorkload, again: "retry" });
    return isStopWanted ? ready("Stopped", "it is made when it is to run", { status: noWorkload }) : apply(work, workload);
  }
  const isStopped = workload.state === "stopped" || workload.state === "stopping";
  const isApplied = marks.isOwner(workload.owner ?? "") && workload.spec.labels[labelKeys.spec] === specDigest(spec);
  // A changed spec starts a workload, so it waits while that is to be stopped.
  if (!isApplied && !isStopWanted) return apply(work, workload);
  if (spec.desiredState === undefined || isStopped === isStopWanted) return describeWorkload(workload, isStopWanted);
  await aether.workloads[isStopWanted ? "stop" : "start"](marks.name, { ifVersion: workload.version });
  return again(work);
}

/**
 * A workload without an owner is known by its label: its object was deleted and is back, or a person has removed the owner. One that other
 * credentials have applied is only taken if this very object has had it.
 */
function isOwn({ pass, marks, parent }: Work, { owner, spec }: WorkloadShown): boolean {
  if (owner === undefined) return spec.labels[labelKeys.object] === marks.labels[labelKeys.object];
  return (
    marks.isOwner(owner) || (marks.isNamesake(owner) && (pass.object.status?.owner === owner || parent?.isProvisioned === true))
  );
}

async function apply(work: Work, workload: WorkloadShown | undefined): Promise<undefined> {
  const { pass, aether, marks } = work;
  const { spec, metadata } = pass.object;
  const before = workload?.state === "removed" ? undefined : workload?.spec;
  const objects = [{ kind: "workload", name: marks.name, spec: await buildSpec(aether, spec, marks, before) }];
  const ref = spec.cloudInit?.userDataSecretRef;
  // A machine that has run does not need it again, and Cluster API may have deleted it.
  const base64 =
    ref && work.parent?.isProvisioned !== true ? await readUserData(pass.context.kube, metadata.namespace, ref) : undefined;
  const isTaken = workload?.owner !== undefined && !marks.isOwner(workload.owner);
  const commit = await plan(aether, { objects, owner: marks.owner, ...(isTaken && { takeOver: true }) });
  if (base64 !== undefined) await aether.secrets.set(marks.userData, { body: { base64 } });
  await commit();
  return again(work);
}

/** The next pass reads what came of it. Until then the status is about an earlier generation, which counts as in progress. */
function again({ pass, marks }: Work): undefined {
  pass.context.topics.publish(topic.thing(marks.name));
}

type Request = NonNullable<Parameters<Aether["plans"]["make"]>[0]>["body"];

/** Throws the plan's first fault. What it returns applies the plan, unless the workload or its owner has changed since. */
async function plan(aether: Aether, request: Request): Promise<() => Promise<unknown>> {
  const { faults, revision } = await aether.plans.make({ body: request });
  if (faults[0] !== undefined) throw new AetherError(faults[0].reason, faults[0].message, faults[0].hint);
  return () => aether.plans.apply({ body: { ...request, revision } });
}

/** Removes the workload as its owner, waits until no instance runs, and purges it unless volumes are to be kept. */
async function remove(work: Work): Promise<Outcome | undefined> {
  const { pass, aether, marks } = work;
  await pass.confirm();
  const workload = await ifFound(aether.workloads.get(marks.name));
  const leave = (why: string): Promise<undefined> => {
    pass.context.recorder.record(pass.object, "Warning", "WorkloadLeft", `workload ${marks.name} stays: ${why}`);
    return pass.removeFinalizer();
  };
  if (workload !== undefined) {
    if (!isOwn(work, workload)) return leave("it is not this object's");
    if (await isOrphaned(pass)) return leave("its AetherMachine has gone without being deleted");
    if (workload.owner !== undefined) {
      await (
        await plan(aether, { objects: [], owner: workload.owner.replace(/@.*/, ""), prune: true })
      )();
      return again(work);
    }
    if (workload.state === "stopping") return working("Deleting", stoppingText(workload), { status: showWorkload(workload) });
    if (workload.state !== "removed") return leave("it has no owner any more");
    const volumes = pass.object.spec.deletionPolicy === "DeleteVolumes";
    if (volumes || workload.volumes.length === 0)
      await ifFound(aether.workloads.remove(marks.name, { body: { purge: true, volumes }, ifVersion: workload.version }));
  }
  await removeUserData(aether, marks.userData);
  return pass.removeFinalizer();
}

/** The garbage collector also deletes the object when its owner was moved away, or has lost its finalizer. Nobody has asked for a deletion then. */
async function isOrphaned({ object, context }: Pass<VirtualDeployment>): Promise<boolean> {
  const owner = findOwner(object, aetherMachines);
  const machine = owner && (await context.kube.get(aetherMachines, { namespace: object.metadata.namespace, name: owner.name }));
  return owner !== undefined && (machine?.metadata.uid !== owner.uid || isMovedAway(machine));
}
