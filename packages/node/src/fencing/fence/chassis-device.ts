/** The power of a blade, by the manager of its chassis. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { Manager } from "@aether/core/internal/fencing/chassis/events";
import { chassisTable, nodesIn } from "@aether/core/internal/fencing/chassis/state";
import type { World } from "@aether/core/internal/kernel/world";
import { bladeIn, type Blade, type Enclosure } from "../chassis/driver.ts";
import { hardwareObeyMs, type FenceDevice } from "../devices/fence-device.ts";

/** Throws unless the node's labels name a slot that is its own. */
export function findBay(world: World, node: string): { readonly manager: Manager; readonly slot: number } {
  const { chassis, slot = "" } = world.get(agents, node)?.row.profile.labels ?? {};
  if (chassis === undefined || !/^\d+$/.test(slot))
    throw new Error(`the slot of ${node} is not known; say it: aether node label ${node} chassis=NAME slot=N`);
  const manager = world.get(chassisTable, chassis)?.row.manager;
  if (manager === undefined) throw new Error(`there is no chassis ${chassis}; see: aether machine chassis list`);
  const other = nodesIn(world, chassis, Number(slot)).find((name) => name !== node);
  if (other !== undefined) throw new Error(`the labels of ${other} name slot ${slot} of ${chassis} too; correct them`);
  return { manager, slot: Number(slot) };
}

export function chassisFenceDevice(enclosure: Enclosure, slot: number): FenceDevice {
  let found: Blade | undefined;
  const find = async () => (found ??= bladeIn(await enclosure.blades(), slot));
  return {
    obeyMs: hardwareObeyMs,
    read: async () => (await find()).read(),
    async set(action) {
      const blade = await find();
      const order = action === "reset" && (await blade.read()).power === "off" ? "on" : action;
      // A manager may refuse an order for the state that the blade is in already.
      await blade.set(order).catch(async (error: unknown) => {
        if ((await blade.read()).power !== order) throw error;
      });
    },
    close: () => enclosure.close(),
  };
}
