/**
 * Which instance of a workload a command means. `given` is the user's word for it, if there is one: a slot ("1"), an instance ("web.1"),
 * or the id of a placement, which is one run of an instance on a node.
 */
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { applicationSlot, slotOf } from "@aether/core/internal/workloads/spec/storage";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Context } from "../../base/context/contexts.ts";
import { withStaleReads } from "../../base/context/stale-reads.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** "web.1" is short for "web --instance 1". */
export function parseTarget(call: Invocation, word = call.arg("workload")): { name: string; given: string | undefined } {
  const target = splitTarget(word);
  const given = call.text("instance");
  if (target.given === undefined) return { ...target, given };
  if (given !== undefined) throw usage(`${word} names an instance already`, "leave out --instance");
  return target;
}

/** For a command without the flag `--instance`. */
export function splitTarget(word: string): ReturnType<typeof parseTarget> {
  const dot = word.indexOf(".");
  return dot < 1 ? { name: word, given: undefined } : { name: word.slice(0, dot), given: word };
}

/** A service's name means its stable release, or its first one, also if that has failed. */
export async function readTarget(api: Api, name: string, shell: Pick<Shell, "err">): Promise<WorkloadShown> {
  try {
    return await readWorkload(api, name);
  } catch (error) {
    if (!(error instanceof Failure) || error.code !== exit.notFound) throw error;
    const service = await orNull(clientOf(api).applications.get(name));
    const [stable, candidate] = service?.sides ?? [];
    const lastDeployment = service?.deployment;
    const meant = (stable ?? lastDeployment)?.workload;
    const workload = meant === undefined ? null : await orNull(readWorkload(api, meant));
    if (workload === null) throw error;
    const note = (text: string): void => shell.err(`note: ${name} stands for ${meant}${text}\n`);
    if (candidate !== undefined) note(`; the candidate is ${candidate.workload}`);
    else if (lastDeployment?.state === "rolled-back")
      note(
        lastDeployment.workload === meant ? ", which was rolled back" : `, because ${lastDeployment.workload} was rolled back`,
      );
    return workload;
  }
}

/** Those that `--instance` names, by instance, and then the newest first. */
export function selectPlacements(
  { name: workload, fullName = workload, spec, instances, earlier }: WorkloadShown,
  given: string | undefined,
): InstanceShown[] {
  const all = [...instances, ...earlier].toSorted(
    (a, b) => a.name.localeCompare(b.name, "en", { numeric: true }) || b.placedAt - a.placedAt,
  );
  if (given === undefined || all.length === 0) return all;
  // Before the dot may stand the name of the workload's service.
  const slot = given.slice(given.indexOf(".") + 1);
  const isOwn = !given.includes(".") || [workload, spec.service].includes(given.slice(0, given.indexOf(".")));
  const named = all.filter(
    ({ name, placement }) => name === given || (isOwn && name === `${workload}.${slot}`) || placement === given,
  );
  if (named.length === 0)
    throw new Failure(exit.notFound, `${workload} has no instance ${given}`, `aether workload show ${fullName}`);
  return named;
}

export async function findRunning(call: Invocation, shell: Shell, word: string): ReturnType<typeof findRunningIn> {
  const { name, given } = parseTarget(call, word);
  return findRunningIn(call, shell, name, given);
}

export async function findRunningIn(
  call: Invocation,
  shell: Shell,
  name: string,
  given: string | undefined,
): Promise<{ context: Context; instance: InstanceShown; stale: boolean }> {
  const connection = await connect(call, shell);
  const api = withStaleReads(connection.api, shell);
  const workload = await readTarget(api, name, shell).finally(() => connection.close());
  return { context: connection.context, instance: findRunningInstance(workload, given, shell), stale: api.isStale() };
}

export type Copied = Pick<InstanceShown, "workload" | "name" | "fullName" | "node" | "placement"> & { readonly atRest?: true };

/** Finds the instance for `aether workload cp`: one that runs, or else a stopped one whose volumes are accessed on their node (`atRest`). */
export async function findCopied(
  call: Invocation,
  shell: Shell,
  word: string,
): Promise<{ context: Context; instance: Copied; stale: boolean }> {
  const { name, given } = parseTarget(call, word);
  const connection = await connect(call, shell);
  const api = withStaleReads(connection.api, shell);
  try {
    const workload = await readTarget(api, name, shell);
    const instance = findAtRest(workload, given) ?? findRunningInstance(workload, given, shell);
    return { context: connection.context, instance, stale: api.isStale() };
  } finally {
    connection.close();
  }
}

/** A stopped instance that has a volume. Undefined if an instance that `given` means is running, or if none has a volume. */
function findAtRest(workload: WorkloadShown, given: string | undefined): Copied | undefined {
  const isPlacementId = workload.instances.some(({ placement }) => placement === given);
  const askedSlot = isPlacementId ? given?.split(".")[1] : given?.replace(/^[^.]*\./, "");
  const isAsked = (instance: string): boolean => askedSlot === undefined || instance === `${workload.name}.${askedSlot}`;
  if (workload.instances.some(({ name, state }) => state === "running" && isAsked(name))) return undefined;

  for (const { id, node, deleting } of workload.volumes) {
    // Every instance has the application's volumes.
    const slot = slotOf(id) === applicationSlot ? (askedSlot ?? "0") : slotOf(id);
    const name = `${workload.name}.${slot}`;
    if (!deleting && isAsked(name)) return { workload: workload.name, name, node, placement: name, atRest: true };
  }
  return undefined;
}

function findRunningInstance(workload: WorkloadShown, given: string | undefined, shell: Shell): InstanceShown {
  const named = selectPlacements(workload, given);
  const [instance, other] = named.filter(({ state }) => state === "running");
  if (instance === undefined) {
    const found = named[0] ?? workload;
    throw new Failure(
      exit.rejected,
      `${found.name} is not running: its state is ${found.state}`,
      `aether workload show ${workload.fullName ?? workload.name}`,
    );
  }
  if (other !== undefined && shell.errIsTerminal) shell.err(`${instance.name} on ${instance.node}; --instance chooses another\n`);
  return instance;
}
