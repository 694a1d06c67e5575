/** Injects outages: the members lose their quorum for minutes, an entrance is cut off from them, and instances and proxies crash meanwhile. */
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import type { Scene } from "../cluster/agents/scene.ts";
import type { Proxy } from "../delivery/proxy.ts";
import type { OutagesPlan } from "../../plan/outages.ts";
import type { Machine } from "../workloads/machine.ts";
import { purge } from "../workloads/operator.ts";

export function injectOutages(scene: Scene, plan: OutagesPlan, machines: readonly Machine[], proxies: readonly Proxy[]): void {
  const { forMs, short } = scene.cluster.plan;
  const draw = scene.cluster.stream("outages/crashes");
  for (const { from, share } of plan.losses)
    scene.beforeEnd(from * forMs, () => {
      loseQuorum(scene, share * forMs);
      if (plan.doubleCrashAt !== null) scene.beforeEnd(plan.doubleCrashAt * share * forMs, () => crashWithAgent(scene, machines));
    });
  if (plan.exile !== null && short === true) scene.beforeEnd(2_000, () => declareDaemon(scene, "resident"));
  if (plan.exile !== null) scene.beforeEnd(short === true ? 12_000 : 0.05 * forMs, () => exile(scene, proxies));
  scene.repeat("instance crashes", plan.crashesPerS, () => {
    const all = machines.flatMap(({ programs }) =>
      programs.running.map(
        ({ id }) =>
          () =>
            programs.crash(id),
      ),
    );
    if (all.length > 0) draw.pick(all)();
  });
  scene.repeat("proxy crashes", plan.crashesPerS, () => {
    const serving = proxies.filter(({ serves }) => serves);
    if (serving.length > 0) draw.pick(serving).crash();
  });
}

export function loseQuorum(scene: Scene, ms: number): void {
  const { cluster } = scene;
  const { world, nodes } = cluster;
  const draw = cluster.stream("outages/quorum");
  const kind = draw.pick(["mostDead", "allDead", "frozen", "split"] as const);
  const shuffled = nodes.map((node) => ({ node, place: draw.next() })).toSorted((a, b) => a.place - b.place);
  const struck = shuffled.slice(kind === "mostDead" ? Math.floor((nodes.length - 1) / 2) : 0).map(({ node }) => node);
  const until = Math.min(world.now + ms, cluster.faultsEndAt);
  scene.count(kind);
  world.record("world", `the quorum is lost for ${(ms / 1_000).toFixed(0)} s: ${kind}`);
  // Other faults end by healing, waking and starting, so this one is made again and again.
  const strike = (): void => {
    const isOver = world.now >= until;
    for (const node of struck) {
      if (kind === "split") for (const { name } of nodes) if (!isOver) cluster.network.cut(node.name, name);
      if (kind === "frozen" && node.process !== null) {
        if (isOver) world.resume(node.process);
        else node.process.paused = true;
      }
      if (kind !== "mostDead" && kind !== "allDead") continue;
      node.isOn = isOver;
      if (!isOver) node.crash("is killed with the quorum");
    }
    if (!isOver) world.after(Math.min(500, until - world.now), null, "outage", strike);
    else if (kind === "split") cluster.network.heal();
  };
  strike();
}

/** Crashes an instance and its agent, so that the next agent has only its files to restart it from. One with secrets needs the most files. */
function crashWithAgent(scene: Scene, machines: readonly Machine[]): void {
  if (!scene.hasFaults) return;
  for (const { simHost, programs } of machines) {
    const program = programs.running.find(({ template }) => "TOKEN" in template.environment);
    if (program === undefined || simHost.process?.paused !== false) continue;
    scene.count("doubleCrashes");
    simHost.record("is killed");
    simHost.kill();
    programs.crash(program.id);
    return scene.beforeEnd(500, () => simHost.start());
  }
}

/** Cuts an entrance off from the members until the faults end. It still reaches the instances, so its stale routes can do the most harm. */
function exile(scene: Scene, proxies: readonly Proxy[], found?: Proxy): void {
  if (!scene.hasFaults) return;
  const proxy = found ?? proxies.find(({ inUse }) => inUse.length > 0);
  if (proxy !== undefined) proxy.simHost.cutUntil.in = proxy.simHost.cutUntil.out = scene.cluster.faultsEndAt;
  if (proxy !== found) {
    scene.count("exiles");
    proxy?.simHost.record("is cut off until the faults end");
    if (scene.cluster.plan.short === true) handOnPorts(scene);
  }
  scene.beforeEnd(1_000, () => exile(scene, proxies, proxy));
}

/** On every node, with a port. */
function declareDaemon(scene: Scene, name: string): void {
  if (!scene.hasFaults || scene.rows.get(workloads, name) !== undefined) return;
  const resources = { cpuMillis: 100, memoryBytes: GiB / 2, diskBytes: 0 };
  const spec = specOf({ type: "daemon", replicas: 1 }, { resources, ports: [{ name: "http", protocol: "http" }] });
  scene.cluster.order(DeclareWorkload.of(name, { spec }));
  scene.beforeEnd(1_000, () => declareDaemon(scene, name));
}

/** Ends instances that the cut-off entrance still routes to, and lets another workload ask for ports. Short runs rarely do this by chance. */
function handOnPorts(scene: Scene): void {
  const { cluster } = scene;
  cluster.order(purge("resident"));
  const isLong = cluster.plan.outages?.exile === "long";
  scene.beforeEnd(isLong ? cluster.faultsEndAt - cluster.world.now - 30_000 : 12_000, () => {
    if (!scene.hasFaults) return;
    scene.count("strangers");
    declareDaemon(scene, "stranger");
  });
}
