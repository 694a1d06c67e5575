/** The name that a service sees as its own. */
import * as Schema from "effect/Schema";
import { OwnName } from "@aether/core/internal/workloads/spec/keys/container";
import { textAt, type Node } from "../read/tree.ts";
import { overridesOf, type Conversion, type Table } from "./conversion.ts";
import { hasHostNetwork } from "./host-access.ts";
import { runsAsBefore } from "./image-settings.ts";
import type { Destination } from "./stored-volumes.ts";

/** `name`: in the blueprint. A key that is not taken here is reported as left out. */
export function convertHostName(c: Conversion, service: Node, name: string, destination: Destination): Table {
  const hostname = textAt(service, "hostname");
  if (!Schema.is(OwnName)(hostname) || c.network?.supports("hostNames") === false || hasHostNetwork(c, service)) return {};
  const { place } = c.open(service, "service")("hostname") ?? service;
  const earlier = findEarlierName(c, service, name, destination);
  if (earlier === "no-obstacle" || "hostname" in overridesOf(service)) return { hostname };
  const override = `add x-aether: {hostname: ${hostname}}`;
  if (earlier === "unknown") {
    const message = `${name} has a volume from before, whose data may be stored under another host name`;
    const remedy = `if Aether 0.7.0 or earlier first deployed it, remove hostname; otherwise ${override}`;
    c.hostNameDoubts.add(name);
    // Nobody reads a warning before a commit is applied.
    if (c.computer.commit === undefined) c.note("changed", place, `${message}, so hostname is left out`, remedy);
    else c.note("refused", place, message, remedy);
    return {};
  }
  const message = `${place.key} is left out, since the service has run under another name, which its data may have`;
  c.note("changed", place, message, `to change it, ${override}`);
  return {};
}

/** Releases up to 0.7.0 left the key out. RabbitMQ and others keep their data under the host name, and would start empty with a new one. */
function findEarlierName(
  c: Conversion,
  service: Node,
  name: string,
  destination: Destination,
): "no-obstacle" | "of-instance" | "unknown" {
  const running = destination.running?.get(name);
  if (running !== undefined) {
    if (running.container?.hostname !== undefined) return "no-obstacle";
    return running.volumes.length + running.mounts.length > 0 || runsAsBefore(c, service) ? "of-instance" : "no-obstacle";
  }
  const kept = destination.volumes.find(({ writerNames }) => writerNames?.includes(name));
  if (kept === undefined) return "no-obstacle";
  if (kept.lastHostName === undefined) return "unknown";
  return kept.lastHostName === null ? "of-instance" : "no-obstacle";
}
