/** The name that a service sees as its own. */
import * as Schema from "effect/Schema";
import { OwnName } from "@aether/core/internal/workloads/spec/keys/container";
import { textAt, type Node } from "../read/tree.ts";
import { overridesOf, type Conversion, type Table } from "./conversion.ts";
import { hasHostNetwork } from "./host-access.ts";
import type { Destination } from "./stored-volumes.ts";

/** `name`: in the blueprint. A key that is not taken here is reported as left out. */
export function convertHostName(c: Conversion, service: Node, name: string, destination: Destination): Table {
  const hostname = textAt(service, "hostname");
  if (!Schema.is(OwnName)(hostname) || hasHostNetwork(c, service)) return {};
  const { place } = c.open(service, "service")("hostname") ?? service;
  if (!("hostname" in overridesOf(service)) && mayHaveDataUnderOtherName(name, destination)) {
    c.hostNameDoubts.add(name);
    const message = `${name} gets the host name ${hostname}, but its data may be stored under another`;
    c.note("changed", place, message, "to keep the name that it had, remove hostname");
  }
  return { hostname };
}

/** RabbitMQ and others keep their data under the host name, and would start empty with a new one. */
function mayHaveDataUnderOtherName(name: string, destination: Destination): boolean {
  const running = destination.running?.get(name);
  if (running !== undefined)
    return running.container?.hostname === undefined && running.volumes.length + running.mounts.length > 0;
  const kept = destination.volumes.find(({ writerNames }) => writerNames?.includes(name));
  return kept !== undefined && typeof kept.lastHostName !== "string";
}
