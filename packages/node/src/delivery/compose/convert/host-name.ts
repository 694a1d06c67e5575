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
  const running = destination.running?.get(name);
  if (running === undefined && destination.volumes.some(({ own }) => own?.service === name))
    c.note(
      "changed",
      place,
      `${name} has a volume from before, and Aether up to 0.7.0 left hostname out`,
      "if the data is that old and stored by host name, remove the key",
    );
  if (running === undefined || running.container?.hostname !== undefined || "hostname" in overridesOf(service))
    return { hostname };
  if (running.volumes.length + running.mounts.length === 0 && !runsAsBefore(c, service)) return { hostname };
  // Releases up to 0.7.0 left the key out. RabbitMQ and others keep their data under the host name, and would start empty with a new one.
  const message = `${place.key} is left out, since the service runs under another name, which its data may have`;
  c.note("changed", place, message, `to change it, add x-aether: {hostname: ${hostname}}`);
  return {};
}
