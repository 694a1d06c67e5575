import { confirmByName } from "../../../base/terminal/confirm.ts";
import { momentText } from "../../../base/terminal/moment.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { chooseInstance, findSnapshot, removeSnapshot, withMachine } from "./api.ts";

/** `aether workload snapshot remove NAME SNAPSHOT`. */
export const run = withMachine(async (session) => {
  const { call, shell } = session;
  const snapshot = await findSnapshot(session, await chooseInstance(session), call.arg("snapshot"));
  const { instance, name, at } = snapshot;
  await confirmByName(shell, `this deletes the snapshot of ${instance} of ${momentText(at)}`, name, call.switched("yes"));
  if (await removeSnapshot(session, instance, name))
    printResult(call, shell, snapshot, `snapshot ${name} of ${instance} is removed`);
});
