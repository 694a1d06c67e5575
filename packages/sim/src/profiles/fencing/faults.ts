/** Silences that last long enough for a fence, and leaders that fail in the middle of one. */
import type { Scene } from "../cluster/agents/scene.ts";
import type { FencesPlan } from "../../plan/fencing.ts";
import type { Machine } from "../workloads/machine.ts";

/** Makes a machine fall silent, and returns the function that ends the silence. */
type Silence = (machine: Machine, scene: Scene) => () => void;

export const silences = {
  hungAgent: ({ simHost }) => simHost.hang(),
  deadAgent: ({ simHost }) => {
    simHost.kill();
    return () => simHost.start();
  },
  powerLoss: ({ simHost }) => {
    simHost.powerOff();
    return () => simHost.start();
  },
  stuckDeadman: (machine) => {
    machine.deadman.isStuck = true;
    return machine.simHost.hang();
  },
  pausedMachine: (machine, scene) => {
    const { kernel } = machine.simHost;
    const wake = machine.simHost.hang();
    kernel.paused = true;
    return () => {
      scene.cluster.world.resume(kernel);
      wake();
    };
  },
} satisfies Record<string, Silence>;

/** Some silences last beyond the fault phase. Returns the function that ends those. */
export function injectSilences(scene: Scene, plan: FencesPlan, machines: readonly Machine[]): () => void {
  const { cluster } = scene;
  const draw = cluster.stream("fences/silences");
  const lasting = new Array<() => void>();
  const exposed = () => machines.filter(({ simHost }) => !simHost.spared && simHost.process?.paused === false);
  scene.repeat("silences", plan.silencesPerS, () => {
    const busy = exposed().filter(({ programs }) => programs.singletons.length > 0);
    if (busy.length === 0) return;
    const machine = draw.pick(busy);
    const [kind, silence] = draw.pick(Object.entries(silences).filter(([name]) => mayBefall(machine, name)));
    scene.count(kind);
    machine.simHost.record(`falls silent: ${kind}`);
    const end = silence(machine, scene);
    if (draw.chance(0.3)) lasting.push(end);
    else scene.beforeEnd(draw.between(8_000, draw.pick([25_000, 80_000])), end);
  });
  scene.repeat("mass silences", plan.massSilencesPerS, () => {
    const share = draw.between(0.4, 1);
    const ms = draw.between(12_000, 45_000);
    scene.count("massSilences");
    for (const { simHost } of exposed().filter(() => draw.chance(share))) {
      simHost.record("is cut off with others");
      simHost.cutUntil.in = simHost.cutUntil.out = Math.min(cluster.world.now + ms + draw.around(3_000), cluster.faultsEndAt);
    }
  });
  return () => lasting.splice(0).forEach((end) => end());
}

/** Only a virtual machine can be paused, and a machine with a hardware watchdog is not one. */
const mayBefall = ({ watchdog }: Machine, kind: string): boolean => kind !== "pausedMachine" || watchdog?.virtual !== false;

/** With the chance `leaderFaults`, kills, freezes or cuts off the leader within a few round trips from now. */
export function strikeLeader(scene: Scene, { leaderFaults }: Pick<FencesPlan, "leaderFaults">, step: string): void {
  const { cluster } = scene;
  const { world } = cluster;
  const draw = cluster.stream("fences/leaders");
  const node = cluster.leader()?.node;
  if (node === undefined || scene.plan.calm || !draw.chance(leaderFaults)) return;
  world.after(draw.around(2 * cluster.plan.network.meanMs), null, "fence", () => {
    const { process } = node;
    const fate = draw.pick(["killed", "frozen", "cutOff"]);
    if (!scene.hasFaults || process?.paused !== false) return;
    scene.count(`leaders.${fate}`);
    scene.count(`leaders.at${step}`);
    if (fate === "killed") return node.crash(`is killed after ${step}`);
    if (fate === "cutOff") return cluster.cutOff(node);
    world.record(node.name, `freezes after ${step}`);
    process.paused = true;
    scene.beforeEnd(draw.between(2_000, 30_000), () => world.resume(process));
  });
}
