/** Injects faults into the agents' hosts. Each is undone by the end of the fault phase at the latest, except that a destroyed host stays gone. */
import type { Stream } from "../../../world/stream.ts";
import type { SimHost } from "./sim-host.ts";
import type { Scene } from "./scene.ts";

type Fault = (scene: Scene, simHost: SimHost, draw: Stream) => void;

export function injectFaults(scene: Scene, simHosts: readonly SimHost[], addHost: (name: string) => SimHost): void {
  const { plan } = scene;
  const inject = (name: string, perS: number, fault: Fault): void => {
    const draw = scene.cluster.stream(`agents/${name}`);
    scene.repeat(name, perS * plan.boxes, () => {
      const exposed = simHosts.filter(({ spared, process }) => !spared && process?.paused === false);
      if (exposed.length === 0) return;
      scene.count(name);
      fault(scene, draw.pick(exposed), draw);
    });
  };
  inject("kills", 0.6 * plan.crashesPerS, kill);
  inject("reboots", 0.35 * plan.crashesPerS, reboot);
  inject("deaths", 0.05 * plan.crashesPerS, (_, simHost) => destroy(simHost));
  inject("suspends", plan.suspendsPerS, suspend);
  inject("cuts", plan.cutsPerS / 2, cut("in", "out"));
  inject("cutsIn", plan.cutsPerS / 4, cut("in"));
  inject("cutsOut", plan.cutsPerS / 4, cut("out"));
  scene.repeat("hangs", plan.hangsPerS, () => hangDisks(scene));
  scene.repeat("time steps", plan.timeStepsPerS, () => stepTime(scene));
  inject("badDisks", plan.badDisksPerS, spoilDisk);
  inject("copies", plan.copiesPerS, (_, simHost, draw) => {
    if (simHost.agent !== null && !simHosts.some((other) => other !== simHost && other.key === simHost.key))
      copy(scene, simHost, addHost(simHost.name), draw);
  });
}

/** The length of a fault. A third of them end at about the time at which the leader declares the agent `lost`. */
const lengthMs = (draw: Stream): number =>
  draw.pick([draw.between(50, 3_000), draw.between(22_000, 32_000), draw.between(3_000, 60_000)]);

export const kill: Fault = (scene, simHost, draw) => {
  simHost.record("is killed");
  simHost.kill();
  scene.beforeEnd(draw.chance(0.7) ? draw.between(50, 2_000) : lengthMs(draw), () => simHost.start());
};

export const reboot: Fault = (scene, simHost, draw) => {
  simHost.record("loses power");
  simHost.powerOff();
  scene.beforeEnd(lengthMs(draw), () => simHost.start());
};

export function destroy(simHost: SimHost): void {
  simHost.powerOff();
  simHost.retire("is destroyed");
}

export const suspend: Fault = (scene, simHost, draw) => {
  const ms = lengthMs(draw);
  simHost.record(`is suspended for ${ms.toFixed(0)} ms`);
  scene.beforeEnd(ms, simHost.hang());
};

export const cut =
  (...ways: readonly ("in" | "out")[]): Fault =>
  ({ cluster }, simHost, draw) => {
    const ms = lengthMs(draw);
    simHost.record(`is cut off (${ways.join()}) for ${ms.toFixed(0)} ms`);
    for (const way of ways) simHost.cutUntil[way] = Math.min(cluster.world.now + ms, cluster.faultsEndAt);
  };

export const spoilDisk: Fault = (scene, simHost, draw) => {
  const ms = lengthMs(draw);
  simHost.diskFault = draw.pick(["slow", "full"] as const);
  simHost.record(`has a ${simHost.diskFault} disk for ${ms.toFixed(0)} ms`);
  scene.beforeEnd(ms, () => (simHost.diskFault = null));
};

/** A second machine starts from an image of the disk, and is destroyed later. */
function copy(scene: Scene, original: SimHost, second: SimHost, draw: Stream): void {
  second.record(`is a copy of ${original.label}`);
  second.key = original.key;
  second.disk = original.disk;
  second.start();
  if (scene.plan.timeStepsPerS > 0 && draw.chance(0.5)) scene.beforeEnd(draw.between(0, 5_000), () => stepTime(scene));
  scene.beforeEnd(draw.between(10_000, 90_000), () => destroy(second));
}

/** Makes the disk of one member hang, or sometimes those of all. Such a member still reaches the leader, but applies no entries. */
function hangDisks(scene: Scene): void {
  const { nodes, world } = scene.cluster;
  const draw = scene.cluster.stream("agents/hanging disks");
  scene.count("hangingDisks");
  for (const node of draw.chance(0.15) ? nodes : [draw.pick(nodes)]) {
    world.record(node.name, "has a disk that hangs");
    node.hangsUntil = world.now + 1_000;
  }
}

function stepTime(scene: Scene): void {
  scene.count("timeSteps");
  scene.cluster.world.record("world", "all members' clocks are set a minute ahead");
  scene.cluster.stepAllClocks(60_000);
}
