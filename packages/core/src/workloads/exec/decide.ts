/** Records when a shell, command or copy in an instance begins and ends. */
import { reject } from "../../kernel/command.ts";
import { CloseAccess, OpenAccess } from "./commands.ts";
import { AccessClosed, AccessOpened } from "./events.ts";
import { forwardsMax } from "./forward-limit.ts";
import { accesses } from "./state.ts";
import { endWatch } from "../placement/volume-watch.ts";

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
    const opened = AccessOpened.of(id, { by, kind, target, node, placement, address, member, session, ...late });
    // For an instance that does not run, `placement` is the id of the volume. No task would notice what is copied there.
    return { events: [opened, ...(kind === "download" ? [] : endWatch(world, placement))] };
  }),
  CloseAccess.decidedBy((world, { id, code, session }) => {
    const found = world.get(accesses, id)?.row.open.find((other) => other.session === session);
    return { events: found === undefined ? [] : [AccessClosed.of(id, { by: found.by, code, session })] };
  }),
];
