/**
 * Plugging, unplugging and growing disks. Aether's rules keep a disk in one machine (docs/internals/storage.md).
 * Invariant: a detachment is never forced, and is reported only when Aether has seen the disk closed, or its machine ended or fenced.
 */
import { ifFound, type Aether } from "../../aether/client.ts";
import { log } from "../../base/log.ts";
import { until } from "../protocol/calls.ts";
import { CsiError, type CapacityRange } from "../protocol/messages.ts";
import { isNodeId, isVolumeId } from "../protocol/names.ts";
import { chooseSize, readVolume, requireVolume, watchDelay } from "./volumes.ts";

export async function publish(aether: Aether, id: string, instance: string, signal: AbortSignal): Promise<void> {
  await requireVolume(aether, id);
  if (!isNodeId(instance)) throw new CsiError("NOT_FOUND", `there is no machine ${instance}`);
  if ((await aether.workloads.attachVolume(id, { body: { instance } })).changed)
    log("info", "attach-ordered", { volume: id, instance });
  await until(signal, async () => {
    const { attachment, refusal } = (await requireVolume(aether, id)).standalone ?? {};
    if (attachment?.instance !== instance || attachment.state === "detaching")
      throw new CsiError("FAILED_PRECONDITION", refusal ?? `somebody has detached ${id} meanwhile`);
    if (attachment.state === "attached") return null;
    return attachment.why ?? `${instance} ${attachment.state === "reserved" ? "is not running" : "has not confirmed the disk"}`;
  });
}

/** From any machine if `instance` is empty. */
export async function unpublish(aether: Aether, id: string, instance: string, signal: AbortSignal): Promise<void> {
  if (!isVolumeId(id) || (instance !== "" && !isNodeId(instance))) return;
  const written = await ifFound(aether.workloads.detachVolume(id, { body: instance === "" ? {} : { instance } }));
  if (written?.changed === true) log("info", "detach-ordered", { volume: id, instance });
  await until(signal, async () => {
    const attachment = (await readVolume(aether, id))?.standalone?.attachment;
    if (attachment == null || ![attachment.instance, ""].includes(instance)) return null;
    return `${attachment.instance} may still have the disk open${attachment.why === null ? "" : `: ${attachment.why}`}`;
  });
}

/** Resolves with the size once a running guest has it. */
export async function expand(aether: Aether, id: string, range: CapacityRange, signal: AbortSignal): Promise<number> {
  const before = (await requireVolume(aether, id)).sizeBytes;
  const sizeBytes = before >= range.requiredBytes ? before : chooseSize(range);
  if (sizeBytes > before) await aether.workloads.growVolume(id, { body: { sizeBytes } });
  const findLastingDelay = watchDelay();
  const grown = await until(signal, async () => {
    const volume = await requireVolume(aether, id);
    const { attachment, delay } = volume.standalone ?? {};
    if (volume.sizeBytes >= sizeBytes)
      return attachment?.state === "attaching" ? (attachment.why ?? `${attachment.instance} has not confirmed the size`) : volume;
    const lack = findLastingDelay(volume);
    if (lack === undefined) return delay ?? `${volume.node} has not reserved the room`;
    // The user may lower the request after a failure, so no order is left behind.
    await aether.workloads.growVolume(id, { body: { sizeBytes: volume.sizeBytes } });
    throw new CsiError("RESOURCE_EXHAUSTED", `${id} cannot grow now: ${lack}`);
  });
  return grown.sizeBytes;
}
