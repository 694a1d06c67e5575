import { checkedSnapshot, checkedVolume, runJob, withBackups } from "./api.ts";
import { consistencyText } from "./text.ts";

/** `aether volume snapshot create ID`. */
export const run = withBackups(async (session) => {
  const id = checkedVolume(session.call.arg("volume"));
  const name = session.call.text("name");
  await runJob(
    session,
    id,
    { kind: "snapshot", ...(name !== undefined && { name: checkedSnapshot(name) }) },
    ({ node, outcome: { snapshot } }) =>
      node === null
        ? `snapshot ${snapshot?.name} of ${id} is blank, since the volume has no data yet`
        : `snapshot ${snapshot?.name} of ${id} is on ${node} (${consistencyText[snapshot?.consistency ?? "none"]})`,
  );
});
