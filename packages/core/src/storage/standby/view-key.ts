import { viewKey } from "../../kernel/view-key.ts";
import type { StandbyOrder, StandbyReport } from "./order.ts";

/** A database's standby, under its volume's id. The primary's node and the standby's node get it. */
export const standbysInView = viewKey<StandbyOrder>("standby");

/** Whether these states of an agent say that a database's writes wait for the leader. */
export const awaitsRelease = (states: Readonly<Record<string, unknown>>): boolean =>
  Object.keys(states).some((thing) => standbysInView.owns(thing) && (states[thing] as StandbyReport).link === "lost");
