import { noSuchNode } from "@aether/core/internal/fencing/levels/decide";
import { isSwitchable } from "@aether/core/internal/fencing/levels/state";
import { powerRoutes } from "@aether/core/internal/fencing/power/routes";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import type { OpenSwitch } from "../fencing/power-switch.ts";
import { readLevels } from "../fencing/read-levels.ts";
import { readPoint, type OperationDeps } from "../gateway/operations.ts";
import { handle, type Handler } from "./handler.ts";

export const powerHandlers: readonly Handler<OperationDeps & { readonly node: string; readonly openSwitch: OpenSwitch }>[] = [
  handle(powerRoutes.routes.status, async (d, { params: { name } }) => {
    const at = await readPoint(d, "linearizable");
    if (typeof at !== "number") return at;
    if (!isSwitchable(d.store.world, name)) return noSuchNode(name);
    return { ...(await readLevels({ openSwitch: d.openSwitch, timers: systemClock }, d.store.world, name)), readBy: d.node };
  }),
];
