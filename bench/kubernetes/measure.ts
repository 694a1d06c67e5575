/** The part `operator`: the shipped operator, with the chart's roles, between a real API server and a cluster of one member. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { marksOf } from "@aether/kubernetes/internal/deployment/marks";
import { readyOf, virtualDeployments as avds } from "@aether/kubernetes/internal/kinds/resources";
import { Informer } from "@aether/kubernetes/internal/kube/informer";
import { hasKubernetes } from "@aether/kubernetes/internal/testing/kube-cluster";
import { idleMachine, Stage as KubeStage, type Read } from "@aether/kubernetes/internal/testing/stage";
import { pause, report, type Stage } from "../stage.ts";
import type { OperatorData } from "./tables.ts";

/** No node has the label, so no guest takes the processors. The scheduler still tries each. */
const waiting = { ...idleMachine, constraints: { labels: { bench: "none" } } };

async function msUntil(what: string, act: () => Promise<unknown>, holds: () => boolean): Promise<number> {
  const began = performance.now();
  await act();
  for (; !holds(); await pause(2)) if (performance.now() - began > 180_000) throw new Error(`waited 3 minutes for ${what}`);
  return performance.now() - began;
}

export async function measureOperator(bench: Stage): Promise<OperatorData> {
  const { quick } = bench.options;
  if (!hasKubernetes) throw new Error("this part needs the programs of Kubernetes; run: npm run test:tools");
  const [stage, ending] = [new KubeStage(), new AbortController()];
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
    );

    report(`${objects} objects took ${Math.round(burstMs)} ms; now one at a time`);
    const { applyMs, statusMs } = await measureLatencies(stage, seen, quick ? 10 : 100);

    // The last events of Kubernetes are still being written, ten a second.
    const writes = (): number => stage.countWrites() + seen.entries.count;
    for (let before = -1; before !== writes(); await pause(2_000)) before = writes();
    const [idleSeconds, before] = [quick ? 5 : 60, writes()];
    await pause(idleSeconds * 1_000);
    const peakKiB = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${operator.process.pid}/status`, "utf8"))?.[1]);
    return { objects, burstMs, peakMiB: peakKiB / 1_024, applyMs, statusMs, idleSeconds, idleWrites: writes() - before };
  } finally {
    await bench.end(running);
  }
}

/** As another tenant, because the burst takes all 1,000 workloads that one may have. */
async function measureLatencies(stage: KubeStage, seen: Awaited<ReturnType<typeof watchBoth>>, rounds: number) {
  const [namespace, applyMs, statusMs] = ["lab", new Array<number>(), new Array<number>()];
  await stage.run("tenant", "set", "lab");
  await stage.run("artifact", "upload", join(stage.cli.folder, "blank.raw"), "--name", "blank@lab");
  await stage.addNamespace(namespace, await stage.addPerson("lab", "--tenant", "lab"));
  for (let round = 0; round < rounds; round++) {
    const name = `one-${round}`;
    const workload = marksOf({ namespace, name }, { name: "lab@lab", tenant: "lab" }).name;
    const create = () => stage.create(avds, name, { spec: waiting }, { namespace });
    const isStopped = (): boolean => seen.informer.get({ namespace, name })?.status?.["state"] === "stopped";
    applyMs.push(await msUntil(name, create, () => seen.things.has(workload)));
    await msUntil(
      name,
      () => Promise.resolve(),
      () => seen.settled.has(name),
    );
    statusMs.push(await msUntil(name, () => stage.aether.workloads.stop(workload), isStopped));
  }
  return { applyMs, statusMs };
}

/** `settled`: the objects whose status has the scheduler's answer. `things` and `entries`: of Aether's log. */
async function watchBoth(stage: KubeStage, signal: AbortSignal) {
  const [settled, things, entries] = [new Set<string>(), new Set<string>(), { count: 0 }];
  const onChange = (object: Read): void => {
    if (readyOf(object)?.reason === "Unschedulable") settled.add(object.metadata.name);
  };
  const onEntry = ({ events }: { readonly events: readonly unknown[] }): void => {
    entries.count++;
    for (const { id } of events as readonly { readonly id: string }[]) things.add(id);
  };
  await new Promise<void>((onOpen, onError) => void stage.aether.follow(onOpen, onEntry, signal).catch(onError));
  return { informer: new Informer(stage.kube.client, avds, { onChange }, signal), settled, things, entries };
}
