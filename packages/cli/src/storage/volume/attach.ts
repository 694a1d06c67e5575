import { workloadOf } from "@aether/core/internal/workloads/placement/state";
import { isStandalone } from "@aether/core/internal/workloads/spec/storage";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readWorkload } from "../../base/placement/read.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { checkedVolume } from "../backup/api.ts";
import { followVolume } from "./follow.ts";

/** `aether volume attach VOLUME INSTANCE`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const id = checkedStandalone(call.arg("volume"));
    const instance = await findInstance(api, call.arg("instance"));
    const { index } = await clientOf(api).workloads.attachVolume(id, once({ body: { instance } }));
    const volume = await followVolume(api, call, id, {
      what: `${instance} has ${id}`,
      withinMs: 120_000,
      hint: `the order stands; to take it back: aether volume detach ${id}`,
      isReached: ({ standalone }) =>
        standalone?.refusal != null || ["attached", "reserved"].includes(standalone?.attachment?.state ?? ""),
    });
    const { serial, attachment, refusal } = volume.standalone ?? {};
    if (refusal != null)
      throw new Failure(
        exit.rejected,
        `${id} is not attached: ${refusal}`,
        "set up its driver on that node, or use another driver",
      );
    const texts: Readonly<Record<string, string>> = {
      attached: `${id} is attached to ${instance}`,
      reserved: `${instance} is not running, and gets ${id} at its next start`,
    };
    const text = texts[attachment?.state ?? ""] ?? `${id} is being attached to ${instance}`;
    if ((await readWorkload(api, workloadOf(instance))).spec.template.vm?.diskBus === "sata")
      shell.err(`note: the other disks of ${instance} are SATA; the guest sees this one only if it has a virtio-blk driver\n`);
    printResult(call, shell, { ...volume, index }, `${text}, as /dev/disk/by-id/virtio-${serial}`);
    return exit.done;
  });

export function checkedStandalone(id: string): string {
  if (isStandalone(checkedVolume(id))) return id;
  throw usage(`${id} belongs to a workload, and cannot be attached or detached`, "see: aether volume create --help");
}

async function findInstance(api: Api, word: string): Promise<string> {
  if (word.includes(".")) return word;
  if ((await readWorkload(api, word)).spec.replicas <= 1) return `${word}.0`;
  throw usage(`${word} has several instances`, `name one, such as ${word}.0`);
}
