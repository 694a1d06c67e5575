import { counted } from "../../../base/terminal/counted.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { captureText, chooseInstance, findSnapshot, noteAttachedVolumes, takeSnapshot, timeName, withMachine } from "./api.ts";

/** `aether workload snapshot create NAME`. */
export const run = withMachine(async (session) => {
  const { call, shell } = session;
  const instance = await chooseInstance(session);
  const name = call.text("name") ?? timeName();
  await noteAttachedVolumes(session, instance, "is left out; see: aether volume snapshot --help");
  if (!(await takeSnapshot(session, instance, name))) return;
  const snapshot = await findSnapshot(session, instance, name);
  const pause = snapshot.consistency === "stopped" ? "" : `; it paused for ${snapshot.pauseMs} ms`;
  const words = `snapshot ${name} of ${instance} holds ${counted(snapshot.disks.length, "volume")} (${captureText(snapshot)})${pause}`;
  printResult(call, shell, snapshot, words);
});
