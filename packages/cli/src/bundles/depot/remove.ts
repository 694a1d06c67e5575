import { bundleText } from "@aether/core/internal/maintenance/rollout/bundle-text";
import { clientOf, once } from "../../base/context/api.ts";
import { bytesText } from "../../base/nodes/profile.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { printResult } from "../../base/terminal/result.ts";
import { checkReference, withDepot } from "./with-depot.ts";

/** `aether bundle remove BUNDLE`. */
export const run: Run = (call, shell) =>
  withDepot(call, shell, async ({ api }) => {
    const depot = clientOf(api).roleBundles;
    const reference = checkReference(call.arg("bundle"));
    await confirm(shell, `this removes ${bundleText(await depot.get(reference))} from the depot`, call.switched("yes"));
    const { index, answer } = await depot.remove(reference, once());
    printResult(
      call,
      shell,
      { index, ...answer },
      `removed ${bundleText(answer)}, and ${bytesText(answer.freedBytes)} of blobs with it`,
    );
  });
