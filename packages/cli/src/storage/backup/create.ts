import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { checkedVolume, runJob, withBackups } from "./api.ts";
import { consistencyText } from "./text.ts";

/** `aether volume backup create ID`. */
export const run = withBackups(async (session) => {
  const id = checkedVolume(session.call.arg("volume"));
  await runJob(session, id, { kind: "backup" }, ({ outcome: { backup } }) => {
    const { bytes = 0, addedBytes = 0, consistency = "none" } = backup ?? {};
    return `backup ${backup?.id} of ${id}: ${bytesText(bytes)}, ${bytesText(addedBytes)} new (${consistencyText[consistency]})`;
  });
});
