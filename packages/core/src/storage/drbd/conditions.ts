/** What can be wrong with a volume's DRBD copies. */
import type { Condition } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { volumes, type VolumeRow } from "../volume/state.ts";
import { isPrimaryOff } from "./review.ts";
import { isCurrent, linkTo, peersOf, whyDegraded } from "./state.ts";

const volumesAt = (world: World, node: string) => world.by(volumes, "is", `drbd/on/${node}`).map(({ id }) => id);

export const volumeDegraded: Condition<VolumeRow> = {
  name: "volume-degraded",
  about: "a synchronous copy of a volume is behind, or has diverged",
  severity: "warning",
  forMs: 60_000,
  wokenBy: { fence: volumesAt, agent: volumesAt },
  check(row, id, world) {
    const why = whyDegraded(world, { row });
    if (why === null) return null;
    const [summary, peers] = [`volume ${id}: ${why}`, peersOf(row)];
    const urgent = { severity: "critical", needsPerson: true } as const;
    if (isPrimaryOff(world, row) && !peers.some((copy) => isCurrent(world, copy)))
      return {
        ...urgent,
        summary: `${summary}, and its primary ${row.node} is off`,
        next: { when: "to go on without the newest writes", command: `aether volume choose ${id} ${peers[0]?.node}` },
      };
    const odd = peers.find(({ node, state }) => state === "diverged" || linkTo(world, row, node)?.state === "differs");
    if (odd === undefined) return { summary, next: { when: "to see why", command: `aether volume show ${id}` } };
    const next = { when: `if the data on ${row.node} is the right one`, command: `aether volume resync ${id} ${odd.node}` };
    return { ...urgent, summary, next };
  },
};
