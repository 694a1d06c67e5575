/** The part `operator`: the shipped operator, with the chart's roles, between a real API server and a cluster of one member. */
import { readFileSync } from "node:fs";
import { readyOf, virtualDeployments as avds } from "@aether/kubernetes/internal/kinds/resources";
import { Informer } from "@aether/kubernetes/internal/kube/informer";
import { hasKubernetes } from "@aether/kubernetes/internal/testing/kube-cluster";
import { idleMachine, Stage as KubeStage, type Read } from "@aether/kubernetes/internal/testing/stage";
import { pause, type Stage } from "../stage.ts";
import type { OperatorData } from "./tables.ts";

/** No node has the label, so no guest takes the processors. The scheduler still tries each. */
const waiting = { ...idleMachine, constraints: { labels: { bench: "none" } } };

async function msUntil(what: string, act: () => Promise<unknown>, holds: () => boolean): Promise<number> {
  const began = performance.now();
  await act();
  for (; !holds(); await pause(2)) if (performance.now() - began > 600_000) throw new Error(`waited 10 minutes for ${what}`);
  return performance.now() - began;
}

export async function measureOperator({ options: { quick } }: Stage): Promise<OperatorData> {
  if (!hasKubernetes) throw new Error("this part needs the programs of Kubernetes; run: npm run test:tools");
  const [stage, ending] = [new KubeStage(), new AbortController()];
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

    const [applyMs, statusMs] = [new Array<number>(), new Array<number>()];
    for (let round = 0; round < (quick ? 10 : 100); round++) {
      const [name, workload] = [`one-${round}`, stage.workloadName(`one-${round}`)];
      const state = (): unknown => seen.informer.get({ namespace: "shop", name })?.status?.["state"];
      applyMs.push(
        await msUntil(
          name,
          () => stage.create(avds, name, { spec: waiting }),
          () => seen.things.has(workload),
        ),
      );
      await msUntil(
        name,
        () => Promise.resolve(),
        () => seen.settled.has(name),
      );
      statusMs.push(
        await msUntil(
          name,
          () => stage.aether.workloads.stop(workload),
          () => state() === "stopped",
        ),
      );
    }

    // The last events of Kubernetes are still being written, ten a second.
    const writes = (): number => stage.countWrites() + seen.entries.count;
    for (let before = -1; before !== writes(); await pause(2_000)) before = writes();
    const [idleSeconds, before] = [quick ? 5 : 60, writes()];
    await pause(idleSeconds * 1_000);
    const peakKiB = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${operator.process.pid}/status`, "utf8"))?.[1]);
    return { objects, burstMs, peakMiB: peakKiB / 1_024, applyMs, statusMs, idleSeconds, idleWrites: writes() - before };
  } finally {
    ending.abort();
    await stage.dispose();
  }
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
