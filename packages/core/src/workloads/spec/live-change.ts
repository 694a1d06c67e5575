/** Which changes of its template an instance takes while it runs. Agents load this file, so it imports nothing of Effect. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { Template } from "./spec.ts";
import { isPlugged } from "./storage.ts";
import { isMirrored } from "./drivers.ts";

/** The template with all that `wanted` may change in a running machine: the sizes of its volumes, and the grace of its stop. */
export function withLiveChanges(running: Template, wanted: Template): Template {
  const volumes = running.volumes.map((entry) => {
    const sizeBytes = wanted.volumes.find(({ name }) => name === entry.name)?.sizeBytes ?? 0;
    // DRBD's metadata lies at the end of its device, and moves only while nothing has that open. An attached volume has its own orders.
    const canGrow = !isMirrored(entry.driver) && !isPlugged(entry);
    return canGrow && sizeBytes > entry.sizeBytes ? { ...entry, sizeBytes } : entry;
  });
  return { ...running, volumes, stop: { ...running.stop, graceMs: wanted.stop.graceMs } };
}

/** A machine under QEMU takes both of these changes. A process or container takes only larger sizes. */
export function isLiveChange(running: Template, wanted: Template): boolean {
  const changed = withLiveChanges(running, wanted);
  if (running.kind !== "vm") return isSameJson({ ...running, volumes: changed.volumes }, wanted) && !isSameJson(running, wanted);
  return running.vm?.engine === "qemu" && isSameJson(changed, wanted);
}
