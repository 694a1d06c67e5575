/** The ways in which a host falls silent for a failover. */
import type { Scene } from "../cluster/agents/scene.ts";
import { silences } from "../fencing/faults.ts";
import type { Machine } from "../workloads/machine.ts";

const fates = ["powerLoss", "unplugged", "pausedMachine", "hungAgent", "stuckDeadman"] as const;
export type Fate = (typeof fates)[number];

/** Only a watchdog ends the work of a host whose deadman is stuck. */
export const pickFate = (draw: ReturnType<Scene["cluster"]["stream"]>, { watchdog }: Machine): Fate =>
  draw.pick(fates.filter((each) => each !== "stuckDeadman" || watchdog !== undefined));

/** A member on that host is out of reach meanwhile. Returns what ends the silence. */
export function silence(scene: Scene, machine: Machine, fate: Fate): () => void {
  const { cluster } = scene;
  const { simHost } = machine;
  const member = cluster.nodes.find(({ name }) => name === simHost.name);
  simHost.record(`falls silent: ${fate}`);
  if (member !== undefined) {
    if (cluster.leader()?.node === member) scene.count("failover.ofLeader");
    cluster.cutOff(member);
  }
  simHost.isUnplugged = true;
  const end = fate === "unplugged" ? undefined : silences[fate](machine, scene);
  return () => {
    simHost.isUnplugged = false;
    cluster.network.heal();
    end?.();
  };
}
