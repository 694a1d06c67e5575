import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { confirmStops, planDrain } from "../../base/placement/drain-plan.ts";
import { drain } from "../../base/members/drain.ts";
import { Evacuation } from "../../base/placement/evacuation.ts";
import { orNull } from "../../base/placement/read.ts";

const followMs = 60_000;

/** `aether node drain NODE`: on duty → draining → decommissioned. A node that is drained already is done. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  const name = await nodeNamed(connection.api, call.arg("node"));
  if (call.switched("dry-run")) {
    const steps = await planDrain(connection.api, [name]);
    shell.err(await describeEntrance(connection.api, name));
    connection.close();
    const lines = steps.map(({ instance, text }) => printable(`${instance} ${text}`));
    printResult(
      call,
      shell,
      { name, steps },
      [...lines, `nothing was changed; to drain it: aether node drain ${name}`].join("\n"),
    );
    return exit.done;
  }
  await confirmStops(connection.api, shell, [name], call.switched("yes"));
  shell.err(await describeEntrance(connection.api, name));
  const progress = follow(shell);
  const detached = call.switched("detach");
  const evacuation = new Evacuation(connection.api, name, progress.printLine);
  const duty = await drain(connection.api, name, {
    reason: call.text("reason") ?? "",
    deadlineMs: call.duration("deadline"),
    detached,
    withinMs: call.duration("timeout") ?? followMs,
    inform: (text) => progress.inform(text),
    evacuation,
    patient: call.duration("timeout") === undefined,
  });
  connection.close();
  progress.end();
  if (evacuation.volumes.size > 0)
    shell.err(
      `note: only ${name} has the data of ${[...evacuation.volumes].join(", ")}; a shutdown loses it, and needs --force\n` +
        `to run an instance elsewhere, move its data: aether volume migrate ${[...evacuation.volumes][0]}\n`,
    );
  const next =
    evacuation.volumes.size > 0
      ? `to put it back on duty: aether node undrain ${name}`
      : `next: aether node shutdown ${name}, or undrain`;
  printResult(
    call,
    shell,
    { name, duty },
    duty === "decommissioned" ? `${name} is drained; ${next}` : `${name} is ${dutyWord(duty)}`,
  );
  return exit.done;
};

/** Empty unless the node takes visitors now. Members that know no entrances refuse the question. */
async function describeEntrance(api: Api, name: string): Promise<string> {
  const listed = await orNull(clientOf(api).entrances.list());
  const isServing = listed?.entrances.some(({ node, state }) => node === name && state === "serving") === true;
  return isServing ? `note: the entrance ${name} takes no visitors until you undrain the node\n` : "";
}
