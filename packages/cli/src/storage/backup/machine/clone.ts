import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { clientOf, once, type Written } from "../../../base/context/api.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import { usage } from "../../../base/terminal/failure.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { followStart } from "../../../workloads/workload/follow.ts";
import {
  awaitJob,
  captureText,
  chooseInstance,
  findSnapshot,
  removeSnapshot,
  takeSnapshot,
  timeName,
  withMachine,
  type MachineSession,
} from "./api.ts";

/** `aether workload clone NAME NEW`. */
export const run = withMachine(async (session) => {
  const { api, call, shell, connection } = session;
  const workload = call.arg("name");
  if (!/^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$/.test(workload))
    throw usage(
      `${JSON.stringify(workload.slice(0, 60))} cannot name a workload`,
      "write 1 to 40 lower-case letters, digits and inner hyphens",
    );
  if (call.switched("now") && call.text("snapshot") !== undefined)
    throw usage("--now and --snapshot exclude each other", "leave one out");
  const instance = await chooseInstance(session);
  const named = call.text("snapshot") ?? (call.switched("now") ? undefined : await findTemplate(session, instance));
  if (named === undefined && call.switched("detach"))
    throw usage(
      "--detach needs --snapshot, because this command removes the temporary one",
      "take one first: aether workload snapshot create NAME",
    );
  const written = await (named === undefined ? cloneNow(session, instance) : clone(session, instance, named));
  if (call.switched("detach")) return;
  if (!call.switched("stopped")) return followStart(connection, workload, written, call, shell);
  const words = `${workload} is a clone of ${instance}; next: aether workload start ${workload}`;
  printResult(call, shell, await readWorkload(api, workload), words);
});

/** The name of the newest template, if the machine has one. */
async function findTemplate({ api, shell, workload }: MachineSession, instance: string): Promise<string | undefined> {
  const { snapshots } = await clientOf(api).vmSnapshots.list(workload);
  const name = snapshots.findLast((each) => each.instance === instance && each.isTemplate === true)?.name;
  if (name !== undefined) shell.err(`cloning the template ${name}\n`);
  return name;
}

async function clone(session: MachineSession, instance: string, name: string): Promise<Written> {
  const { api, call, shell } = session;
  const snapshot = await findSnapshot(session, instance, name);
  const body = {
    workload: call.arg("name"),
    keepTpm: call.switched("keep-tpm"),
    stopped: call.switched("stopped"),
    ...(call.switched("full") && { full: true }),
  };
  const written = await clientOf(api).vmSnapshots.clone(`${instance}.${name}`, once({ body }));
  if (snapshot.consistency === "crash") shell.err(`note: the copy is ${captureText(snapshot)}\n`);
  if (snapshot.notCloned.length > 0) shell.err(`note: the clone does not get ${snapshot.notCloned.join(", ")}\n`);
  await awaitJob(session, written.answer.job);
  return written;
}

/** The snapshot's name says what it is for, because it stays if this command is killed. */
async function cloneNow(session: MachineSession, instance: string): Promise<Written> {
  const name = `clone-${timeName()}`;
  await takeSnapshot(session, instance, name);
  try {
    return await clone(session, instance, name);
  } finally {
    await removeSnapshot(session, instance, name).catch((error: unknown) =>
      session.shell.err(`warning: ${errorText(error)}; later: aether workload snapshot remove ${instance} ${name}\n`),
    );
  }
}
