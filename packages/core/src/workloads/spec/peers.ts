/** What `[peers]` and the hook of `[stop]` ask of a spec and of a node. Agents load this file. */
import type { Fault } from "../../config/toml/file.ts";
import type { Template, WorkloadSpec } from "./spec.ts";
import { isReader } from "./storage.ts";

/** Every member's placement lists all members. */
export const peersMax = 64;

export const stopHookTimeoutMs = 30_000;

/** A node with a router meets it, and for a process also one whose workloads are on loopback. The kind follows after a colon. */
export const peerAddressNeed = "peer-address";

/**
 * Peers must know each other's ports before any of them runs. That holds at an address of the instance's own, where it has the numbers of the
 * lasting address, and on the node if every port is fixed there.
 */
export const needsPeerAddress = ({ peers, ports, container }: Template): boolean =>
  peers !== undefined && container?.hostNetwork !== true && ports.some(({ host }) => host === undefined);

export function* peerFaults({ type, replicas, template: { kind, peers, stop } }: WorkloadSpec): Iterable<Fault> {
  if (kind === "vm" && stop.before !== undefined)
    yield { path: ["template", "stop", "before"], message: "a vm runs no hook", hint: "let the guest act when it shuts down" };
  if (stop.hookTimeoutMs !== undefined && stop.before === undefined)
    yield { path: ["template", "stop", "hookTimeoutMs"], message: "[stop] has no hook", hint: "add before, or leave this out" };
  if (peers === undefined) return;
  const path = ["template", "peers"];
  if (kind === "vm") yield { path, message: "a vm cannot have [peers]", hint: "run the program as a process or container" };
  if (type !== "service") yield { path, message: `a ${type} cannot have [peers]`, hint: "make it a service" };
  if (replicas > peersMax)
    yield { path, message: `a group of ${replicas} instances is too large for [peers]`, hint: `run at most ${peersMax}` };
}

/** Whether an empty volume means that the instance has no data. Others write to a shared one, and Aether fills a seeded one. */
export const tellsOfPeerData = (entry: Template["volumes"][number]): boolean =>
  !isReader(entry) && (entry.ofApplication ?? entry.seed ?? entry.fill) === undefined;
