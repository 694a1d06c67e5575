/** `aether workload clone NAME NEW`. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { clientOf, once, type Written } from "../../../base/context/api.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import { usage } from "../../../base/terminal/failure.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { followStart } from "../../../workloads/workload/follow.ts";
import { checkedSnapshot, timeName, withBackups } from "../api.ts";
import { carryOut } from "../work.ts";
import { captureText, checkedWorkload, openMachine, requireOneInstance, type Machine } from "./machine.ts";
import { findSnapshot, readSnapshots, requestRemoval } from "./snapshots.ts";

export const run = withBackups(async (session) => {
  const { api, call, shell, connection } = session;
  const machine = openMachine(session);
  const cloneName = checkedWorkload(call.arg("name"));
  if (call.switched("now") && call.text("snapshot") !== undefined)
    throw usage("--now and --snapshot exclude each other", "leave one out");
  const instance = await requireOneInstance(machine);
  const named = call.text("snapshot") ?? (call.switched("now") ? undefined : await findTemplate(machine));
  if (named === undefined && call.switched("detach"))
    throw usage(
      "--detach needs --snapshot, because this command removes the temporary one",
      "take one first: aether workload snapshot create NAME",
    );
  const written = await (named === undefined ? cloneNow(machine) : clone(machine, checkedSnapshot(named)));
  if (call.switched("detach")) return;
  if (!call.switched("stopped")) return followStart(connection, cloneName, written, call, shell);
  const words = `${cloneName} is a clone of ${instance}; next: aether workload start ${cloneName}`;
  printResult(call, shell, await readWorkload(api, cloneName), words);
});

/** The name of the newest template, if the machine has one. */
async function findTemplate(machine: Machine): Promise<string | undefined> {
  const name = (await readSnapshots(machine)).findLast(({ isTemplate }) => isTemplate === true)?.name;
  if (name !== undefined) machine.shell.err(`cloning the template ${name}\n`);
  return name;
}

async function clone(machine: Machine, name: string): Promise<Written> {
  const { api, call, shell } = machine;
  const snapshot = await findSnapshot(machine, name);
  const body = {
    workload: call.arg("name"),
    keepTpm: call.switched("keep-tpm"),
    stopped: call.switched("stopped"),
    ...(call.switched("full") && { full: true }),
  };
  const written = await clientOf(api).vmSnapshots.clone(`${machine.name}.${name}`, once({ body }));
  if (snapshot.consistency === "crash") shell.err(`note: the copy is ${captureText(snapshot)}\n`);
  if (snapshot.notCloned.length > 0) shell.err(`note: the clone does not get ${snapshot.notCloned.join(", ")}\n`);
  await carryOut(machine, "clone", { jobs: [written.answer.job] });
  return written;
}

/** The snapshot's name says what it is for, because it stays if this command is killed. */
async function cloneNow(machine: Machine): Promise<Written> {
  const name = `clone-${timeName()}`;
  const { answer } = await clientOf(machine.api).vmSnapshots.take(`${machine.name}.${name}`, once());
  await carryOut(machine, "snapshot", { jobs: [answer.job] });
  try {
    return await clone(machine, name);
  } finally {
    await requestRemoval(machine, name)
      .then((work) => carryOut(machine, `removal of snapshot ${name}`, work))
      .catch((error: unknown) =>
        machine.shell.err(`warning: ${errorText(error)}; later: aether workload snapshot remove ${machine.name} ${name}\n`),
      );
  }
}
