import { confirmByName } from "../../base/terminal/confirm.ts";
import { checkedSnapshot, checkedVolume, runJob, withBackups } from "./api.ts";

/** `aether volume snapshot remove ID NAME`, and `aether volume remove ID --snapshot NAME`. */
export const run = withBackups(async (session) => {
  const { call, shell } = session;
  const id = checkedVolume(call.arg("volume"));
  const name = checkedSnapshot(call.args["snapshot"] ?? call.text("snapshot") ?? "");
  await confirmByName(shell, `this deletes the snapshot ${name} of ${id} for good`, name, call.switched("yes"));
  await runJob(session, id, { kind: "remove-snapshot", name }, () => `snapshot ${name} of ${id} is deleted`);
});
