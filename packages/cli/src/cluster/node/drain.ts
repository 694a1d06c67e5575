import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import { formatClosingEntrance, formatMove, type DrainPlan } from "@aether/core/internal/maintenance/drain-plan/steps";
import type { InstanceShown } from "@aether/core/internal/workloads/workload/shapes";
import { ownerName } from "@aether/core/internal/workloads/names/words";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { nodeOrMachineNamed } from "../../base/members/machine-name.ts";
import { confirmDrain, planDrain } from "../../base/placement/drain-plan.ts";
import { drain } from "../../base/members/drain.ts";
import { Evacuation } from "../../base/placement/evacuation.ts";
import { leftBehindLines } from "../../base/placement/left-behind.ts";
import { VolumeMoves } from "../../base/placement/volume-moves.ts";
import { prepareEnding } from "../../base/placement/await-serving.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { orNull, readCarried } from "../../base/placement/read.ts";
import { lookUpFullNames } from "../../base/names/lookup.ts";

const followMs = 60_000;

/** `aether node drain NODE`: on duty → draining → decommissioned. On a node that is drained already, only volumes may be left to move. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  const { api } = connection;
  const name = await nodeOrMachineNamed(api, call.arg("node"));
  const keepsVolumes = call.switched("keep-volumes");
  if (call.switched("dry-run")) {
    const plan = await planDrain(api, [name], { keepsVolumes });
    shell.err(await describeEntrance(api, name));
    connection.close();
    printResult(call, shell, { name, ...plan }, formatPlan(name, plan, keepsVolumes));
    return exit.done;
  }
  const plan = await confirmDrain(api, shell, [name], { yes: call.switched("yes"), keepsVolumes });
  shell.err(await describeEntrance(api, name));
  const awaitMoved = call.switched("detach") ? undefined : await prepareMoves(api, shell, name);
  const progress = follow(shell);
  const deadlineMs = call.duration("deadline");
  const evacuation = new Evacuation(api, name, progress.printLine);
  const duty = await drain(api, name, {
    reason: call.text("reason") ?? "",
    deadlineMs,
    keepVolumes: keepsVolumes,
    detached: call.switched("detach"),
    withinMs: call.duration("timeout") ?? followMs,
    inform: (text) => progress.inform(text),
    evacuation,
    volumeMoves: new VolumeMoves(api, name, progress.printLine),
    patient: call.duration("timeout") === undefined,
  });
  const down = await evacuation.listDown();
  const volumeNames = [...evacuation.volumes].map(await lookUpFullNames(api, "volume", [...evacuation.volumes]));
  progress.end();
  if (volumeNames.length > 0)
    shell.err(
      `note: only ${name} has the data of ${volumeNames.join(", ")}; a shutdown loses it, and needs --force\n` +
        `to run an instance elsewhere, move its data: aether volume migrate ${volumeNames[0]}\n`,
    );
  // A deadline is consent to stop whatever has no other node by then, and `--keep-volumes` to stop whatever needs those volumes.
  if (deadlineMs === undefined && !keepsVolumes) refuseUnplannedStops(name, plan, down);
  const result = { name, duty, ...(down.length > 0 && { down: down.map((instance) => instance.name) }) };
  const isToReturn = evacuation.volumes.size > 0 || down.length > 0;
  const next = isToReturn
    ? `to put it back on duty: aether node undrain ${name}`
    : `next: aether node undrain ${name}, or to remove it for good: aether node shutdown ${name}`;
  const text = duty === "decommissioned" ? `${describeEnd(name, down)}; ${next}` : `${name} is ${dutyWord(duty)}`;
  printResult(call, shell, result, text);
  // The operator has agreed to what stays down, and has been told that the node's entrance closes.
  if (evacuation.hasMovedAll) await awaitMoved?.(`${name} is drained`, ({ rule }) => rule === "routes-unserved");
  connection.close();
  return exit.done;
};

/** Undefined if nothing runs on the node. */
async function prepareMoves(api: Api, shell: Shell, node: string) {
  const { instances = [] } = (await orNull(readCarried(api, node))) ?? {};
  const workloads = [...new Set(instances.map(({ workload }) => workload))];
  return workloads.length === 0 ? undefined : prepareEnding(api, shell, { workloads });
}

export function formatPlan(name: string, { steps, volumeMoves }: DrainPlan, keepsVolumes: boolean): string {
  const endedUndos = volumeMoves.flatMap(({ leftBehind }) => leftBehindLines(leftBehind));
  const lines = [...volumeMoves.map(formatMove), ...steps.map(({ instance, text }) => `${instance} ${text}`), ...endedUndos];
  const command = `aether node drain ${name}${keepsVolumes ? " --keep-volumes" : ""}`;
  return [...lines.map((line) => printable(line)), `nothing was changed; to drain it: ${command}`].join("\n");
}

function describeEnd(name: string, down: readonly InstanceShown[]): string {
  if (down.length === 0) return `${name} is drained`;
  const names = down.map((instance) => instance.fullName ?? instance.name).join(", ");
  return `${name} is drained; ${names} ${down.length === 1 ? "is" : "are"} down`;
}

/** The plan is an estimate. Nobody has agreed to a stop that it did not name. */
function refuseUnplannedStops(name: string, { steps }: DrainPlan, down: readonly InstanceShown[]): void {
  const agreed = new Set(steps.flatMap(({ instance, staysDown }) => (staysDown === true ? instance : [])));
  const unplanned = down.find((instance) => !agreed.has(instance.name));
  if (unplanned === undefined) return;
  const owner = ownerName(unplanned.workload, unplanned);
  const hint = `to start it there again: aether node undrain ${name}; for the cause: aether workload show ${owner}`;
  throw new Failure(exit.failed, describeEnd(name, down), hint);
}

/** Empty unless the node takes visitors now. Members that know no entrances refuse the question. */
async function describeEntrance(api: Api, name: string): Promise<string> {
  const listed = await orNull(clientOf(api).entrances.list());
  const isServing = listed?.entrances.some(({ node, state }) => node === name && state === "serving") === true;
  return isServing ? `note: ${formatClosingEntrance(name)}\n` : "";
}
