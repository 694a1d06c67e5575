/** What can be wrong with volumes. */
import type { Condition } from "../../kernel/condition.ts";
import { promotionRefusal } from "../failover/volume-failover.ts";
import { choiceCommand, findRival, rivalText } from "../failover/volume-rival.ts";
import { volumes } from "./state.ts";
import type { VolumeRow } from "./row.ts";
import { writesSince } from "../../cluster/member/recovery-remedy.ts";

export const volumeWaits: Condition<VolumeRow> = {
  name: "volume-waits",
  about: "a person must decide which node goes on with a volume: its own is off, or a recovery has left two",
  severity: "critical",
  forMs: 10_000,
  effect: "data",
  check(row, id, world) {
    const volume = world.get(volumes, id);
    const rival = volume && findRival(world, volume);
    if (volume !== undefined && rival !== undefined)
      return {
        summary: rivalText(volume, rival),
        next: { when: "to go on there", command: choiceCommand(id, rival) },
        needsPerson: true,
      };
    if (volume === undefined || row.replica === null || row.promotion !== null || promotionRefusal(world, volume) !== null)
      return null;
    return {
      summary: `volume ${id} waits for ${row.node}; its replica on ${row.replica.node} lacks the newest writes`,
      next: {
        when: "to go on without them",
        command: `aether volume promote ${id}`,
        ...(row.replica.copy && { cost: writesSince(row.replica.copy.asOf) }),
      },
      needsPerson: true,
    };
  },
};
