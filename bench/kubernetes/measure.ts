/** The part `operator`: the shipped operator, with the chart's roles, between a real API server and a cluster of one member. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { marksOf } from "@aether/kubernetes/internal/deployment/marks";
import { readyOf, virtualDeployments as avds } from "@aether/kubernetes/internal/kinds/resources";
import { Informer } from "@aether/kubernetes/internal/kube/informer";
import { hasKubernetes } from "@aether/kubernetes/internal/testing/kube-cluster";
import { idleMachine, Stage as KubeStage, type LoggedEvent, type Read } from "@aether/kubernetes/internal/testing/stage";
import { pause, report, type Stage } from "../stage.ts";
import type { OperatorData } from "./tables.ts";

/** No node has the label, so no guest takes the processors. The scheduler still tries each. */
const waiting = { ...idleMachine, constraints: { labels: { bench: "none" } } };
const quietMs = 5_000;
const restRoundsMax = 10;

async function msUntil(what: string, act: () => Promise<unknown>, holds: () => boolean, everyMs = 2): Promise<number> {
  const began = performance.now();
  await act();
  for (; !holds(); await pause(everyMs)) if (performance.now() - began > 180_000) throw new Error(`waited 3 minutes for ${what}`);
  return performance.now() - began;
}

export async function measureOperator(bench: Stage): Promise<OperatorData> {
  const { quick } = bench.options;
  if (!hasKubernetes) throw new Error("this part needs the programs of Kubernetes; run: npm run test:tools");
  const stage = new KubeStage();
  const ending = new AbortController();
  const running = bench.watch({ stop: () => (ending.abort(), stage.dispose()) });
  try {
    await stage.start();
    await stage.setCredentials("aether-system", await stage.addPerson("status", "--role", "viewer"));
    const operator = await stage.startOperator();
    const seen = await watchBoth(stage, ending.signal);
    await msUntil(
      "the operator",
      () => seen.informer.synced,
      () => operator.log().includes("controllers-started"),
    );

    const objects = quick ? 100 : 1_000;
    const names = Array.from({ length: objects }, (_, at) => `burst-${at}`).values();
    const create = async (): Promise<void> => {
      for (const name of names) await stage.create(avds, name, { spec: waiting });
    };
    const burstMs = await msUntil(
      "the burst",
      () => Promise.all(Array.from({ length: 8 }, create)),
      () => seen.settled.size === objects,
      20,
    );

    report(`${objects} objects took ${Math.round(burstMs)} ms; now one at a time`);
    // By default the alerts about the waiting workloads would begin after two minutes. So they fire throughout the idle time.
    await stage.run("alert", "rule", "set", "workload-unplaced", "--for", "5s");
    const { applyMs, statusMs } = await measureLatencies(stage, seen, quick ? 10 : 100);

    report("waiting for the alerts with their causes, the backup and the checkpoint that follow");
    await waitForRest(seen.events, objects);
    const idleSeconds = quick ? 5 : 60;
    const logged = seen.events.length;
    const written = stage.listWrites().length;
    await pause(idleSeconds * 1_000);
    const writes = [
      ...seen.events.slice(logged).map(({ type, actor }) => `${type} by ${actor}`),
      ...stage.listWrites().slice(written),
    ];
    for (const write of writes) report(`written while idle: ${write}`);
    const peakKiB = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${operator.process.pid}/status`, "utf8"))?.[1]);
    return { objects, burstMs, peakMiB: peakKiB / 1_024, applyMs, statusMs, idleSeconds, idleWrites: writes.length };
  } finally {
    await bench.end(running);
  }
}

/** The leader explains one alert every 2 s, and a checkpoint can lie between two of them. So the log must also stay as it is for a while. */
async function waitForRest(events: readonly LoggedEvent[], objects: number): Promise<void> {
  const changed = events.length;
  for (let round = 0; round < restRoundsMax; round++) {
    await msUntil(
      "the cluster to rest",
      () => Promise.resolve(),
      () => isAtRest(events, changed, objects),
      500,
    );
    const logged = events.length;
    await pause(quietMs);
    if (events.length === logged) return;
  }
  throw new Error(`the cluster does not rest: its last event is ${events.at(-1)?.type}`);
}

/** Changes have their effects in the log for up to two minutes: alerts, a backup, and last the checkpoint that signs it all. */
function isAtRest(events: readonly LoggedEvent[], changed: number, objects: number): boolean {
  const alerts = events.filter(({ id }) => id.startsWith("workload-unplaced:"));
  const subjects = alerts
    .flatMap(({ id, subjects: shared, added }) => shared ?? added ?? id)
    .filter((id) => id.includes("burst-"));
  const isBackedUp = events.slice(changed).some(({ type }) => type === "BackupRecorded");
  return subjects.length >= objects && isBackedUp && events.at(-1)?.type === "CheckpointRecorded";
}

/** As another tenant, because the burst takes all 1,000 workloads that one may have. */
async function measureLatencies(stage: KubeStage, seen: Awaited<ReturnType<typeof watchBoth>>, rounds: number) {
  const namespace = "lab";
  const applyMs = new Array<number>();
  const statusMs = new Array<number>();
  await stage.run("tenant", "set", "lab");
  await stage.run("artifact", "upload", join(stage.cli.folder, "blank.raw"), "--name", "blank@lab");
  await stage.addNamespace(namespace, await stage.addPerson("lab", "--tenant", "lab"));
  for (let round = 0; round < rounds; round++) {
    const name = `one-${round}`;
    const workload = marksOf({ namespace, name }, { name: "lab@lab", tenant: "lab" }).name;
    const create = () => stage.create(avds, name, { spec: waiting }, { namespace });
    const isStopped = (): boolean => seen.informer.get({ namespace, name })?.status?.["state"] === "stopped";
    const from = seen.events.length;
    applyMs.push(await msUntil(name, create, () => seen.events.slice(from).some(({ id }) => id === workload)));
    await msUntil(
      name,
      () => Promise.resolve(),
      () => seen.settled.has(name),
    );
    statusMs.push(await msUntil(name, () => stage.aether.workloads.stop(workload), isStopped));
  }
  return { applyMs, statusMs };
}

/** `settled`: the objects whose status has the scheduler's answer. `events`: of Aether's log. */
async function watchBoth(stage: KubeStage, signal: AbortSignal) {
  const settled = new Set<string>();
  const onChange = (object: Read): void => {
    if (readyOf(object)?.reason === "Unschedulable") settled.add(object.metadata.name);
  };
  return { informer: new Informer(stage.kube.client, avds, { onChange }, signal), settled, events: await stage.recordEvents() };
}
