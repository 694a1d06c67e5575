/** What keeps a node from doing its part for a volume, as its agent reports it. */
import { poolFaultsOf } from "../../cluster/agent/pool-faults.ts";
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import type { Condition } from "../../kernel/condition.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import type { World } from "../../kernel/world.ts";
import { spareCopyHolders } from "../../migration/volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import type { VolumeRow } from "./row.ts";
import { viewersOf, type Volume } from "./state.ts";

export function faultField(world: World, { id, row }: Pick<Volume, "id" | "row">): { readonly fault?: string } {
  // A scope does not see the nodes.
  const wholeWorld = world.confinement?.whole ?? world;
  for (const node of [...viewersOf(row), ...spareCopyHolders(wholeWorld, id)]) {
    const agent = wholeWorld.get(agents, node)?.row;
    if (agent === undefined || agentLifecycle(agent) !== "active") continue;
    const fault = agent.report?.state.volumeFaults?.find(({ volume }) => volume === id);
    if (fault !== undefined) return { fault: `on ${node}, ${fault.why}` };
  }
  return {};
}

export const volumeStuck: Condition<VolumeRow> = {
  name: "volume-stuck",
  about: "a node cannot delete a volume's data or set it aside, or a process writes beside its volume",
  severity: "warning",
  forMs: 30_000,
  check(row, id, world) {
    const { fault } = faultField(world, { id, row });
    if (fault === undefined) return null;
    const name = nameOfVolume(world, id);
    const next = { when: "to see whether that is resolved", command: `aether volume show ${name}` };
    return { summary: `volume ${name}: ${fault}`, next, needsPerson: true };
  },
};

export const snapshotOverflowed: Condition<VolumeRow> = {
  name: "snapshot-overflowed",
  about: "an LVM snapshot has run out of room, and its content is lost",
  severity: "warning",
  forMs: 0,
  effect: "redundancy",
  check({ node }, id, world) {
    const lost = poolFaultsOf(world.get(agents, node)?.row).flatMap(({ lostSnapshots }) => lostSnapshots);
    const snapshot = lost.find((each) => each.startsWith(`${id}@`))?.split("@")[1];
    if (snapshot === undefined) return null;
    const name = nameOfVolume(world, id);
    return {
      summary: `the snapshot ${snapshot} of volume ${name} on ${node} has overflowed, and cannot be restored`,
      next: { when: "to free its room", command: `aether volume remove ${name} --snapshot ${shellWord(snapshot)}` },
      needsPerson: true,
    };
  },
};
