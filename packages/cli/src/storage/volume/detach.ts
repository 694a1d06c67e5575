import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { checkedStandalone } from "./attach.ts";
import { followVolume } from "./follow.ts";

/** `aether volume detach VOLUME`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const id = checkedStandalone(call.arg("volume"));
    const force = call.switched("force");
    const { index } = await clientOf(api).workloads.detachVolume(id, once({ body: { force } }));
    const ways = force ? "restart the machine, or fence its node if that is dead" : "unmount it in the guest, or add --force";
    const volume = await followVolume(api, call, id, {
      what: `${id} is detached`,
      withinMs: 120_000,
      hint: `the order stands; ${ways}`,
      isReached: ({ standalone }) => standalone?.attachment?.state !== "detaching",
    });
    const { attachment = null } = volume.standalone ?? {};
    const text = attachment?.state === "detaching" ? `is being detached from ${attachment.instance}` : "is detached";
    printResult(call, shell, { ...volume, index }, `${id} ${text}`);
    return exit.done;
  });
