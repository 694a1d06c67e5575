/** The question by which the leader learns whether an agent is there, and whom it reaches: docs/internals/delivery.md. */
import type { HostPort } from "../../kernel/address.ts";

export const probeTopic = "probe";
export const probeTargetsMax = 200;
export const connectMs = 1_000;

/** Without targets it only asks for a sign of life. */
export interface Probe {
  readonly targets: readonly ProbeTarget[];
}

/** A `peer` is a node of the private network, whose instances admit no witness. Its tunnel is probed instead. */
export type ProbeTarget = HostPort | { readonly peer: string };

/** For each target, whether it accepted a TCP connection or answered. Null: the node could not try. */
export interface ProbeAnswer {
  readonly reached: readonly (boolean | null)[];
}
