/** Follows a workload until it is ready or has stopped. A change of leader on the way is waited out. */
import { parseAddress } from "@aether/core/internal/kernel/address";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { isOutage } from "../../base/context/https-api.ts";
import type { Api, Written } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import { reasonsText, statusText } from "../../base/placement/text.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { outcomeText, readAuction } from "./auction.ts";
import { conclude, isListening } from "./conclusion.ts";
import { watchPowerCuts } from "./machine-change.ts";
import { isCurrent, evaluateOutcome, type Outcome } from "./outcome.ts";
import { watchDeletion } from "../../base/placement/volumes.ts";
import { nameFor } from "../../base/terminal/command.ts";

const patienceMs = 600_000;
/** How long a ready workload's address may refuse this computer before the command ends with a note. */
const listenMs = 10_000;
/** At most this many placements get progress lines of their own. */
const toldMax = 10;

/** Prints the result, or throws a Failure that says why it does not run. `runningAt`: when it was seen running, by `performance.now()`. */
export async function followStart(
  connection: Connection,
  name: string,
  written: Written,
  call: Invocation,
  shell: Shell,
  runningAt?: number,
): Promise<void> {
  const { api } = connection;
  const first = await readWorkload(api, name);
  if (call.switched("detach"))
    return printResult(call, shell, first, `${name} is accepted; see: aether workload show ${nameFor(call, name)}`);
  const restartsBefore = new Map(written.changed ? first.instances.map(({ placement, restarts }) => [placement, restarts]) : []);
  const isTimed = call.duration("timeout") !== undefined;
  const start = { runsNow: call.command.path[1] === "restart", changed: written.changed, restartsBefore, isTimed };
  const describeChanges = narrator(api, written.index);
  // If no instance has ever restarted, it has run since then.
  let seen = runningAt === undefined ? "" : signatureOf("ready", 0);
  let since = runningAt ?? 0;
  let mostReady = 0;
  const last = await watch({ api, name, call, shell }, "ready", async (workload, tell) => {
    for (const line of await describeChanges(workload)) tell(line);
    const outcome = evaluateOutcome(workload, start);
    const restartCount = workload.instances.reduce((sum, { restarts }) => sum + restarts, 0);
    const signature = signatureOf(outcome.is, restartCount);
    // An outcome counts once it has lasted its `holdMs`. The timer starts over when the outcome changes or an instance restarts.
    if (signature !== seen) {
      seen = signature;
      since = performance.now();
    }
    const heldMs = performance.now() - since;
    // With --timeout, a workload that waits for a node is followed until that time is over.
    if (heldMs >= outcome.holdMs && !(isTimed && outcome.is === "waiting")) {
      if (outcome.is !== "ready" || (await isListening(workload))) return { ready: workload };
      if (workload.isAddressPrivate === true) {
        // A restart leaves the address as private as it was.
        if (start.runsNow) return { ready: workload };
        const forward = `to reach it from here: aether forward ${nameFor(call, name)} ${parseAddress(workload.address ?? "")?.port ?? "PORT"}`;
        tell(`note: ${workload.address} is private; ${forward}; for a public port, write private = false in [[ports]]`);
        return { ready: workload };
      }
      if (heldMs >= listenMs) {
        tell(`note: ${workload.address} does not answer from here; see: aether logs ${nameFor(call, name)}`);
        return { ready: workload };
      }
    }
    const isJob = workload.type === "job";
    const ready = workload.instances.filter(
      (one) => isCurrent(one, workload) && (isJob ? one.state === "succeeded" : one.ready),
    ).length;
    // Progress starts the timeout again. A job without --timeout always counts as progressing, so it is followed to its end.
    const advanced = ready > mostReady || (isJob && !isTimed);
    mostReady = Math.max(mostReady, ready);
    const earlier = workload.instances.filter((one) => one.ready && !isCurrent(one, workload)).length;
    const serving = earlier === 0 ? "" : `, and ${earlier} from before`;
    const why = outcome.is === "waiting" && workload.waiting !== null ? `; ${reasonsText(workload.waiting)}` : "";
    return { waiting: `${name}: ${ready} of ${workload.desired} ${isJob ? "done" : "ready"}${serving}${why}`, advanced };
  });
  await conclude(connection, last, evaluateOutcome(last, start), call, shell);
}

const signatureOf = (outcome: Outcome["is"], restartCount: number): string => `${outcome} ${restartCount}`;

/** Waits until the workload has stopped or is purged. Instances on lost nodes are noted, but not waited for. */
export async function followStop(watched: Watched, goal: "stopped" | "purged" = "stopped"): Promise<void> {
  const { name } = watched;
  const failIfStuck = watchDeletion();
  await watch(watched, goal, ({ instances, volumes }, tell) => {
    const left = instances.filter(({ state }) => !["succeeded", "failed", "unknown"].includes(state));
    if (left.length > 0) return { waiting: `${name}: ${counted(left.length, "instance")} to stop` };
    const lost = new Set(instances.filter(({ state }) => state === "unknown").map(({ node }) => node));
    const deleting = volumes.find((volume) => volume.deleting && !lost.has(volume.node));
    if (deleting !== undefined) failIfStuck(deleting);
    if (deleting !== undefined) return { waiting: `${name}: ${deleting.node} deletes the volume ${shownVolumeName(deleting)}` };
    for (const node of lost) tell(`note: ${node} is lost; ${name} may run there until it returns`);
    return goal === "purged" && lost.size === 0 ? { waiting: `${name} is being purged` } : { ready: null };
  }).catch((error: unknown) => {
    // It has been purged.
    if (!(error instanceof Failure) || error.reason !== "not_found") throw error;
  });
}

interface Watched {
  readonly api: Api;
  readonly name: string;
  readonly call: Invocation;
  readonly shell: Shell;
}
type Evaluate<A> = (workload: WorkloadShown, tell: (line: string) => void) => Probed<A> | Promise<Probed<A>>;

export function watch<A>({ api, name, call, shell }: Watched, goal: string, evaluate: Evaluate<A>): Promise<A> {
  const progress = follow(shell);
  let listPowerCuts: ReturnType<typeof watchPowerCuts> | undefined;
  const waiting = {
    what: `${name} is ${goal}`,
    withinMs: call.duration("timeout") ?? patienceMs,
    hint: `it goes on without you: aether workload show ${nameFor(call, name)}`,
    inform: (text: string) => progress.inform(text),
  };
  return waitFor(waiting, async () => {
    try {
      const workload = await readWorkload(api, name);
      listPowerCuts ??= watchPowerCuts(workload);
      for (const warning of listPowerCuts(workload)) progress.printLine(warning);
      return await evaluate(workload, progress.printLine);
    } catch (error) {
      if (isOutage(error)) return { waiting: error.message };
      throw error;
    }
  }).finally(() => progress.end());
}

/** Returns a function that gives the new progress lines: one for each auction after `index`, and one for each change of an instance. */
function narrator(api: Api, index: number): (workload: WorkloadShown) => Promise<readonly string[]> {
  const told = new Map<string, string>();
  return async (workload) => {
    const lines: string[] = [];
    // An auction's id begins with the index of its entry.
    const isNew = (auction: string): boolean => Number.parseInt(auction, 10) > index;
    for (const instance of [...workload.earlier.filter(({ auction }) => isNew(auction)), ...workload.instances]) {
      const { placement, name, node, auction } = instance;
      if (!told.has(placement) && (told.size === toldMax || !isCurrent(instance, workload))) continue;
      const won = !told.has(placement) && isNew(auction) ? await orNull(readAuction(api, auction)) : null;
      if (won !== null) lines.push(outcomeText(won));
      const status = statusText(instance);
      if (status !== told.get(placement) && instance.state !== "placed") lines.push(`${name} on ${node}: ${status}`);
      told.set(placement, status);
    }
    return lines;
  };
}
