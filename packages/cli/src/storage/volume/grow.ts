import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { isStandalone } from "@aether/core/internal/workloads/spec/storage";
import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { checkedVolume } from "../backup/api.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { checkedSize } from "./create.ts";
import { followVolume } from "./follow.ts";

/** `aether volume grow VOLUME --size SIZE`. */
export const run: Run = (call, shell) => {
  const id = checkedVolume(call.arg("volume"));
  const sizeBytes = checkedSize(call.text("size"));
  if (!isStandalone(id))
    throw usage(`${nameFor(call, id)} belongs to a workload`, "raise its size in the workload's file, and run that again");
  return withWorkloads(call, shell, async ({ api }) => {
    const { index } = await clientOf(api).workloads.growVolume(id, once({ body: { sizeBytes } }));
    const volume = await followVolume(api, call, id, {
      what: `${id} has ${bytesText(sizeBytes)}`,
      withinMs: 120_000,
      hint: "the order stands; to take it back, ask for the size that it has",
      isReached: (shown) => shown.sizeBytes >= sizeBytes && shown.standalone?.attachment?.state !== "attaching",
    });
    const text = `volume ${id} ${volume.sizeBytes < sizeBytes ? "is growing to" : "has"} ${bytesText(sizeBytes)}`;
    printResult(call, shell, { ...volume, index }, text);
    return exit.done;
  });
};
