/** Stops, starts or restarts one instance, and follows that to its end. With `--empty` its volumes are emptied first. */
import { splitEnding } from "@aether/core/internal/workloads/names/words";
import { StartWorkloadInstance } from "@aether/core/internal/delivery/application/commands";
import type { OrderKind } from "@aether/core/internal/delivery/application/events";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { clientOf, once } from "../../base/context/api.ts";
import { readStakes } from "../../base/placement/stakes.ts";
import { reasonsText, statusText } from "../../base/placement/text.ts";
import { confirmedVolumes, confirmStakes } from "../../base/terminal/confirm-stakes.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Probed } from "../../base/terminal/wait.ts";
import { readTarget } from "../exec/instances.ts";
import { conclude } from "./conclusion.ts";
import { followOrder, printWarnings, type Ordering } from "./order.ts";
import { isCurrent } from "./outcome.ts";

/** From this many restarts on, an instance counts as crash-looping. */
const restartsMax = 2;

/** `id` is "etcd.2", and `name` the same as the person has written it. */
export async function orderInstance(ordering: Ordering, kind: OrderKind, id: string, name: string): Promise<void> {
  const { connection, call, shell } = ordering;
  const { api } = connection;
  const [owner = "", slot = "", rest] = id.split(".");
  if (slot === "" || rest !== undefined)
    throw usage(`${name} is no instance, such as ${owner}.0`, `see: aether workload show ${splitEnding(name).name}`);
  const jobs = await sendOrder(ordering, kind, id);
  const showCommand = `aether workload show ${splitEnding(name).name}`;
  // A remark on the release would be repeated at each poll.
  const read = () => readTarget(api, owner, { ...shell, err: () => undefined });
  if (call.switched("detach"))
    return printResult(call, shell, await read(), `the ${kind} of ${name} is accepted; see: ${showCommand}`);

  for (const job of jobs) await followEmptying(ordering, job);
  const goal = kind === "stop" ? "stopped" : "running";
  const restartsBefore = new Map((await read()).instances.map(({ placement, restarts }) => [placement, restarts]));
  const workload = await followOrder(ordering, `${name} is ${goal}`, showCommand, async () =>
    kind === "stop" ? probeStop(await read(), slot) : probeStart(await read(), slot, restartsBefore),
  );
  const instances = instancesIn(workload, slot);
  const [instance] = instances;
  if (kind !== "stop" && instance !== undefined && !instances.some(({ ready }) => ready))
    return await conclude(connection, workload, { is: "broken", instance, holdMs: 0 }, call, shell);
  for (const { state, node } of instances)
    if (state === "unknown") shell.err(`note: ${node} is lost; ${name} may run there until it returns\n`);
  const next = kind === "stop" ? `; next: aether workload start ${name}` : "";
  printResult(call, shell, workload, `${name} is ${goal}${next}`);
}

/** Gives the jobs that empty volumes. */
async function sendOrder(
  { connection: { api }, call, shell }: Ordering,
  kind: OrderKind,
  id: string,
): Promise<readonly string[]> {
  const { stops } = clientOf(api);
  if (kind !== "stop" && call.switched("empty")) {
    const stakes = await readStakes(api, StartWorkloadInstance.unparsed(id, { empty: true }));
    const consent = await confirmStakes(shell, stakes, confirmedVolumes(call));
    const { answer } = await stops.startInstance(id, once({ body: { empty: true, ...consent } }));
    return answer.jobs ?? [];
  }
  const { answer } = await (kind === "start"
    ? stops.startInstance(id, once({ body: {} }))
    : stops[`${kind}Instance`](id, once()));
  printWarnings(shell, answer.warnings);
  return [];
}

async function followEmptying(ordering: Ordering, id: string): Promise<void> {
  const { connection, shell } = ordering;
  const probe = async (): Promise<Probed<JobShown>> => {
    const job = await clientOf(connection.api).volumeBackups.job(id);
    return job.endedAt === null
      ? { waiting: `emptying ${job.volumeName ?? job.volume}: ${printable(job.waiting ?? job.state)}` }
      : { ready: job };
  };
  const {
    state,
    volume,
    volumeName = volume,
    outcome,
  } = await followOrder(ordering, `job ${id} has ended`, "aether volume job list", probe);
  if (state !== "succeeded")
    throw new Failure(
      exit.failed,
      `${volumeName} is not emptied: ${printable(outcome.fault ?? state)}`,
      `see: aether volume show ${volumeName}`,
    );
  if (outcome.kept?.volumes.includes(volume) === true)
    shell.err(`to undo this within a day: aether volume restore ${volumeName} --undo\n`);
  else if (outcome.kept?.whyNot !== undefined)
    shell.err(`warning: the data of ${volumeName} is not kept: ${printable(outcome.kept.whyNot)}\n`);
}

const instancesIn = ({ name, instances }: WorkloadShown, slot: string) =>
  instances.filter((each) => each.name === `${name}.${slot}`);

/** An instance on a lost node is not waited for. */
function probeStop(workload: WorkloadShown, slot: string): Probed<WorkloadShown> {
  const live = instancesIn(workload, slot).find(({ state }) => !["succeeded", "failed", "unknown"].includes(state));
  if (live === undefined) return { ready: workload };
  return { waiting: `${live.name} on ${live.node}: ${live.state === "running" ? "being drained" : statusText(live)}` };
}

/** It also ends for an instance that keeps failing. */
function probeStart(workload: WorkloadShown, slot: string, restartsBefore: ReadonlyMap<string, number>): Probed<WorkloadShown> {
  const all = instancesIn(workload, slot);
  const current = all.find((each) => isCurrent(each, workload) && each.state !== "stopping");
  if (current === undefined) {
    const turn = all.length > 0 ? "waits until it is drained, and enough others are ready" : "waits for a node";
    return {
      waiting: `${workload.name}.${slot} ${turn}${workload.waiting === null ? "" : `; ${reasonsText(workload.waiting)}`}`,
    };
  }
  const { ready, state, restarts, placement } = current;
  const loops = state === "restarting" && restarts >= restartsMax && restarts !== restartsBefore.get(placement);
  if (ready || loops || state === "failed" || state === "succeeded") return { ready: workload };
  return { waiting: `${current.name} on ${current.node}: ${statusText(current)}` };
}
