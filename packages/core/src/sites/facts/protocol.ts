/** What agents and members agree on about facts. An agent loads this file, so it has no Schema. */
import { viewKey } from "../../kernel/view-key.ts";
import type { DrbdDevice, DrbdPeer, Unknown } from "./events.ts";

/** The request for a node's facts, under the node's name. Only that node gets it, and its report must quote `contact`. */
export const factsInView = viewKey<{ readonly contact: number }>("node-facts");

/** An agent reports a reading that is older than this as unknown. */
export const freshMs = 30_000;

/** The question whose answer is a {@link FactSamples}. */
export const factsTopic = "facts";

/** What changes too often for the log. */
export interface FactSamples {
  /** By "bonds", "drbd" and "tool/NAME". */
  readonly agesMs: Readonly<Record<string, number>>;
  /** By {@link peerKey}. */
  readonly outOfSyncBytes: Readonly<Record<string, number>>;
}

export const peerKey = (
  { resource, volume }: Pick<DrbdDevice, "resource" | "volume">,
  { name }: Pick<DrbdPeer, "name">,
): string => `${resource}/${volume}/${name}`;

export const isUnknown = (facts: readonly unknown[] | Unknown): facts is Unknown => !Array.isArray(facts);

/** DRBD detects a split brain during its handshake, when it already says `Connected`. Only replication proves that it has ended. */
export const isReplicating = ({ connection, replication }: DrbdPeer): boolean =>
  connection === "Connected" && replication !== "Off";
