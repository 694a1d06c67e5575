/**
 * Which ports a full firewall or load balancer gets. Essential ports come first. Open ports come next, so that nobody's new port closes one
 * that serves. New ports take the room that is left.
 */
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { failedAs, type Without } from "./failure.ts";
import type { OpenPort } from "./infrastructure.ts";
import { portRange } from "./owned-resources.ts";

interface Ranking<Port> {
  readonly isEssential: (port: Port) => boolean;
  readonly isOpen: (port: Port) => boolean;
}

interface PortCalls<Port> extends Ranking<Port> {
  readonly open: (port: Port) => Promise<unknown>;
  readonly close: (port: Port) => Promise<unknown>;
}

export const isEssential = (port: OpenPort): boolean => port.isEssential === true;

/** For a vendor with a fixed limit, which takes all ports in one call. */
export function choosePorts<Port>(ports: readonly Port[], limit: number, ranking: Ranking<Port>) {
  const ranked = [...new Set([...ports.filter(ranking.isEssential), ...ports.filter(ranking.isOpen), ...ports])];
  const fitting = new Set(ranked.slice(0, limit));
  return { chosen: ports.filter((port) => fitting.has(port)), leftOut: ranked.slice(limit) };
}

/** For a vendor whose limit shows only in a refusal. The caller has closed the unwanted ports. Resolves with the ports that found no room. */
export async function openWhatFits<Port>(ports: readonly Port[], calls: PortCalls<Port>): Promise<readonly Port[]> {
  const missing = ports.filter((port) => !calls.isOpen(port));
  const evictable = ports.filter((port) => calls.isOpen(port) && !calls.isEssential(port));
  const leftOut: Port[] = [];
  for (const port of missing.filter(calls.isEssential)) {
    if (await fitsQuota(calls.open(port))) continue;
    const evicted = evictable.pop();
    if (evicted !== undefined) {
      await calls.close(evicted);
      leftOut.push(evicted);
      if (await fitsQuota(calls.open(port))) continue;
    }
    leftOut.push(port);
  }
  for (const port of missing.filter((one) => !calls.isEssential(one))) {
    const isFull = leftOut.length > 0;
    if (isFull || !(await fitsQuota(calls.open(port)))) leftOut.push(port);
  }
  return leftOut;
}

export async function fitsQuota(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (failure) {
    if (failedAs(failure, "Quota")) return false;
    throw failure;
  }
}

const namedPortsMax = 8;

export function noRoomFor(ports: readonly (OpenPort | number)[], remedy: string): Without<"provider"> {
  const names = ports.map((port) => (typeof port === "number" ? String(port) : `${portRange(port)}/${port.protocol}`));
  return {
    _tag: "Quota",
    op: "open ports",
    message: `no room for ${names.length === 1 ? "port" : "ports"} ${someOf(names, namedPortsMax)}; ${remedy}`,
  };
}
