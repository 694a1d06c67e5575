/** Records when a shell, command or copy in an instance begins and ends. */
import { theCluster } from "../../cluster/cluster/state.ts";
import { reject } from "../../kernel/command.ts";
import { CloseAccess, OpenAccess } from "./commands.ts";
import { AccessClosed, AccessOpened } from "./events.ts";
import { accesses } from "./state.ts";

const openMax = 64;
const lateFeatureLevel = 6;

export const accessRules = [
  OpenAccess.decidedBy((world, { id, by, kind, target, node, placement, address, member, session, openedAt }) => {
    const open = world.get(accesses, id)?.row.open ?? [];
    if (open.some((other) => other.session === session)) return { events: [] };
    if (open.length >= openMax)
      return reject(
        "too_many",
        `${openMax} shells, commands and copies are open in ${id}`,
        `see whose they are: aether cluster history access/${id}`,
      );
    const late = openedAt !== undefined && (theCluster(world)?.row.featureLevel ?? 0) >= lateFeatureLevel ? { openedAt } : {};
    return { events: [AccessOpened.of(id, { by, kind, target, node, placement, address, member, session, ...late })] };
  }),
  CloseAccess.decidedBy((world, { id, code, session }) => {
    const found = world.get(accesses, id)?.row.open.find((other) => other.session === session);
    return { events: found === undefined ? [] : [AccessClosed.of(id, { by: found.by, code, session })] };
  }),
];
