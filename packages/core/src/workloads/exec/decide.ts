/** Records when a shell, command or copy in an instance begins and ends. */
import { reject } from "../../kernel/command.ts";
import { CloseAccess, OpenAccess } from "./commands.ts";
import { AccessClosed, AccessOpened } from "./events.ts";
import { forwardsMax } from "./forward-limit.ts";
import { accesses } from "./state.ts";

const commandLimit = { max: 64, what: "shells, commands and copies" };
const forwardLimit = { max: forwardsMax, what: "forwarded connections" };

export const accessRules = [
  OpenAccess.decidedBy((world, { id, by, kind, target, node, placement, address, member, session, openedAt }) => {
    const open = world.get(accesses, id)?.row.open ?? [];
    if (open.some((other) => other.session === session)) return { events: [] };
    const isForward = kind === "forward";
    const { max, what } = isForward ? forwardLimit : commandLimit;
    if (open.filter((other) => (other.isForward === true) === isForward).length >= max)
      return reject("too_many", `${max} ${what} are open in ${id}`, `see whose they are: aether cluster history access/${id}`);
    const late = openedAt === undefined ? {} : { openedAt };
    return { events: [AccessOpened.of(id, { by, kind, target, node, placement, address, member, session, ...late })] };
  }),
  CloseAccess.decidedBy((world, { id, code, session }) => {
    const found = world.get(accesses, id)?.row.open.find((other) => other.session === session);
    return { events: found === undefined ? [] : [AccessClosed.of(id, { by: found.by, code, session })] };
  }),
];
