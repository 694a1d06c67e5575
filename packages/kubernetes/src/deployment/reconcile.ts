/** An AetherVirtualDeployment is one workload, which it owns. Every step can be repeated, and nothing is remembered between two passes. */
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { keptRunningLabel } from "@aether/core/internal/sources/ownership/kept-running";
import { ifFound, isRefused } from "../aether/client.ts";
import { findOwner, hasPauseAnnotation, isMovedAway, isOfMachine } from "../kinds/provider.ts";
import { aetherMachines } from "../kinds/resources.ts";
import type { VirtualDeployment } from "../kinds/virtual-deployment.ts";
import type { Pass } from "../reconcile/controller.ts";
import { outcomeOf, paused, ready, refusalText, stalled, working, type Outcome } from "../reconcile/outcome.ts";
import { topic } from "../reconcile/topics.ts";
import { labelKeys, marksOf } from "./marks.ts";
import { again, isOwn, plan, removeWorkload, type WorkloadWork } from "./owned-workload.ts";
import { describeWorkload, noWorkload, showWorkload, stoppingText } from "./status.ts";
import { readUserData } from "./user-data.ts";
import { buildSpec, specDigest, withMarks } from "./workload-spec.ts";

/** What an AetherMachine that owns the object demands. `isProvisioned`: its machine has run, perhaps under another cluster of Kubernetes. */
export interface Parent {
  readonly isPaused: boolean;
  readonly isProvisioned: boolean;
}

interface Work extends WorkloadWork<VirtualDeployment> {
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
  if ((await pass.addFinalizer()) && (await createAtOnce(work))) return again(work);
  const { spec } = pass.object;
  const workload = await ifFound(aether.workloads.get(marks.name));
  if (workload !== undefined && !mayHave(work, workload)) return stalled("Conflict", conflictText(workload), { again: "retry" });
  const isStopWanted = spec.desiredState === "Stopped";
  if (workload === undefined || workload.state === "removed") {
    // A second machine of this name would boot with a spent token, and pass for the first.
    if (parent?.isProvisioned === true)
      return stalled("MachineLost", `workload ${marks.name} is gone; delete its Machine`, { status: noWorkload, again: "retry" });
    if (!isStopWanted) return apply(work, workload);
    await planSpec(work, workload);
    return ready("Stopped", "it is made when it is to run", { status: noWorkload });
  }
  const isStopped = workload.state === "stopped" || workload.state === "stopping";
  const isApplied = workload.spec.labels[labelKeys.spec] === specDigest(spec);
  // An apply starts a workload. So a changed spec waits while that is to be stopped, and a take-over while it is.
  if (!isStopWanted && (!isApplied || (!isStopped && !marks.isOwner(workload.owner ?? ""))))
    return apply(work, workload).catch((error: unknown) => describeUnchanged(workload, error));
  if (!isStopped && (await updateKeptRunning(work, workload))) return again(work);
  if (spec.desiredState !== undefined && isStopped !== isStopWanted) {
    await aether.workloads[isStopWanted ? "stop" : "start"](marks.name, { ifVersion: workload.version });
    return again(work);
  }
  const found = describeWorkload(workload, isStopWanted, aether.access().clusterId);
  if (isApplied) return found;
  return planSpec(work, workload).then(
    () => ({ ...found, message: `${found.message}; the changed spec applies at its next start` }),
    (error: unknown) => describeUnchanged(workload, error),
  );
}

/**
 * Makes the label of a running workload follow `desiredState`, and resolves with whether it has changed. The rest of the spec is the stored
 * one, so nothing restarts. The label only spares people a useless stop, so a refusal holds up nothing.
 */
async function updateKeptRunning({ pass, aether, marks }: Work, { spec: stored, owner }: WorkloadShown): Promise<boolean> {
  const labels = withMarks(stored.labels, pass.object.spec, marks);
  if (labels[keptRunningLabel] === stored.labels[keptRunningLabel]) return false;
  const objects = [{ kind: "workload", name: marks.name, spec: { ...stored, labels } }];
  const isTaken = owner !== undefined && !marks.isOwner(owner);
  const request = { objects, owner: marks.owner, ...(isTaken && { takeOver: true }) };
  return succeeds(plan(aether, request).then((commit) => commit()));
}

/** Why a change is refused, and what has become of the workload. Throws an error that is no refusal. */
function describeUnchanged(workload: WorkloadShown, error: unknown): Outcome {
  // The conflicts of a workload that exists, such as a volume that would shrink, do not end by themselves.
  const found = isRefused(error, "conflict") ? stalled("Refused", refusalText(error), { again: "retry" }) : outcomeOf(error);
  if (found === undefined) throw error;
  const message = `${found.message}. The workload is unchanged, and ${workload.state}`;
  return { ...found, message, status: showWorkload(workload) };
}

/** A machine that was moved here has no status, and takes its workload from whoever has it. Only once, or two clusters would take turns. */
function mayHave({ pass, marks, parent }: Work, workload: WorkloadShown): boolean {
  const moved = parent?.isProvisioned === true ? workload.spec.labels[labelKeys.by] : undefined;
  return isOwn(marks, workload, pass.object.status?.person ?? moved);
}

function conflictText({ name, owner, spec: { labels } }: WorkloadShown): string {
  if (owner !== undefined)
    return `workload ${name} belongs to the owner ${owner}; to hand it over: aether fleet owner remove workload/${name}`;
  if (labels[labelKeys.by] === undefined) return `workload ${name} was made by somebody else; remove that`;
  return `workload ${name} was last applied by ${labels[labelKeys.by]}; to have it with its volumes: aether workload recover ${name}`;
}

/** Spares a new object the read and the plan, which are half of a member's work for it. Whatever is amiss, the usual way then finds. */
async function createAtOnce({ pass, aether, marks, parent }: Work): Promise<boolean> {
  const { spec } = pass.object;
  if (parent !== undefined || spec.desiredState === "Stopped" || spec.cloudInit?.userDataSecretRef !== undefined) return false;
  const create = async (): Promise<unknown> => {
    const objects = [{ kind: "workload", name: marks.name, spec: await buildSpec(aether, spec, marks, undefined) }];
    return aether.plans.apply({ body: { objects, owner: marks.owner, revision: "new" } });
  };
  return succeeds(create());
}

async function apply(work: Work, workload: WorkloadShown | undefined): Promise<undefined> {
  const commit = await planSpec(work, workload);
  await commit();
  return again(work);
}

/** Throws what is wrong with the spec, also for a machine that is stopped: Helm and Flux must not pass what fails at its start. */
async function planSpec(
  { pass, aether, marks, parent }: Work,
  workload: WorkloadShown | undefined,
): Promise<() => Promise<void>> {
  const { spec, metadata } = pass.object;
  const before = workload?.state === "removed" ? undefined : workload?.spec;
  const objects = [{ kind: "workload", name: marks.name, spec: await buildSpec(aether, spec, marks, before, workload?.spec) }];
  const ref = spec.cloudInit?.userDataSecretRef;
  // A machine that has run does not need it again, and Cluster API may have deleted it.
  const base64 =
    ref && parent?.isProvisioned !== true ? await readUserData(pass.context.kube, metadata.namespace, ref) : undefined;
  const isTaken = workload?.owner !== undefined && !marks.isOwner(workload.owner);
  const commit = await plan(aether, { objects, owner: marks.owner, ...(isTaken && { takeOver: true }) }, pass.object);
  return async () => {
    if (base64 !== undefined) await aether.secrets.set(marks.userData, { body: { base64 } });
    await commit();
  };
}

async function remove(work: Work): Promise<Outcome | undefined> {
  const { pass } = work;
  await pass.confirm();
  const stopping = await removeWorkload(work, pass.object.spec.deletionPolicy === "DeleteVolumes", async (workload) => {
    if (!mayHave(work, workload)) return "it is not this object's";
    return (await isOrphaned(pass)) ? "its AetherMachine has gone without being deleted" : undefined;
  });
  return stopping && working("Deleting", stoppingText(stopping), { status: showWorkload(stopping) });
}

/** The garbage collector also deletes the object when its owner was moved away, or has lost its finalizer. Nobody has asked for a deletion then. */
async function isOrphaned({ object, context }: Pass<VirtualDeployment>): Promise<boolean> {
  const owner = findOwner(object, aetherMachines);
  if (owner === undefined) return isOfMachine(object);
  const machine = await context.kube.get(aetherMachines, { namespace: object.metadata.namespace, name: owner.name });
  return machine?.metadata.uid !== owner.uid || isMovedAway(machine);
}
