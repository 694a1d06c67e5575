/** Transient disturbances that need no repair: retransmissions, short stalls of hosts and members, and restarts of the leader. */
import type { JitterPlan } from "../../../plan/agents.ts";
import type { Stream } from "../../../world/stream.ts";
import type { SimHost } from "./sim-host.ts";
import type { Scene } from "./scene.ts";

/** Linux's least retransmission timeout. It doubles with each loss. */
const retransmitMs = 200;

export function retransmissionsMs(loss: number, draw: Stream): number {
  let ms = 0;
  while (draw.chance(loss)) ms = 2 * ms + retransmitMs;
  return ms;
}

export function injectJitter(scene: Scene, plan: JitterPlan, simHosts: readonly SimHost[]): void {
  const { cluster } = scene;
  const { world, nodes } = cluster;
  const draw = cluster.stream("agents/jitter");
  const logUniform = ([low, high]: readonly [number, number]): number => low * (high / low) ** draw.next();
  const restsUntil = new Map<SimHost, number>();
  scene.repeat("stalls", plan.stallsPerS * scene.plan.boxes, () => {
    const simHost = draw.pick(simHosts.filter(({ retired }) => !retired));
    const ms = logUniform(plan.stallMs);
    if (simHost.process?.paused !== false || world.now < (restsUntil.get(simHost) ?? plan.restMs)) return;
    if (plan.restMs > 0) restsUntil.set(simHost, world.now + ms + plan.restMs);
    scene.count("stalls");
    simHost.record(`stalls for ${ms.toFixed(0)} ms`);
    if (draw.chance(0.5)) scene.beforeEnd(ms, simHost.hang());
    else simHost.cutUntil.in = simHost.cutUntil.out = Math.max(simHost.cutUntil.in, world.now + ms);
  });
  scene.repeat("member stalls", plan.memberStallsPerS * nodes.length, () => {
    const node = draw.pick(nodes);
    const ms = logUniform(plan.memberStallMs);
    const { process } = node;
    if (process?.paused !== false) return;
    scene.count("memberStalls");
    world.record(node.name, `stalls for ${ms.toFixed(0)} ms`);
    process.paused = true;
    scene.beforeEnd(ms, () => world.resume(process));
  });
  scene.repeat("leader deaths", plan.leaderDeathsPerS, () => cluster.leader()?.node.crash("is killed"));
}
