/** `aether workload migrate`. */
import { parseBytes } from "@aether/core/internal/kernel/text/parse-amount";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { clientOf } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { readTarget, selectPlacements, splitTarget } from "../exec/instances.ts";
import { followMigration, startMigration } from "./follow.ts";
import { confirmLeftBehind, listStayingSnapshots } from "../../base/placement/left-behind.ts";
import { withConnection } from "../../base/context/connection.ts";

export const run: Run = async (call, shell) => {
  const { name, given } = splitTarget(call.arg("workload"));
  const limits = parseLimits(call);
  const startedAt = Date.now();
  await withConnection(call, shell, async ({ api }) => {
    const workload = await readTarget(api, name, shell);
    const instance = chooseInstance(workload, given);
    const title = instance.fullName ?? instance.name;
    const staying = await listStayingSnapshots(workload.volumes, instance.name, (id) => clientOf(api).volumeBackups.get(id));
    for (const line of staying) shell.err(`warning: ${line}\n`);
    await confirmLeftBehind(shell, instance.migration?.leftBehind, call.switched("yes"));
    const id = await startMigration(api, { placement: instance.placement, to: call.text("to"), ...limits });
    if (call.switched("detach"))
      return printResult(call, shell, { id }, `${title} migrates; follow it: aether operation show ${id} --watch`);
    const moved = await followMigration(api, id, title, shell);
    const took = humanDuration(Date.now() - startedAt);
    const pause = moved.pauseMs === null ? "" : `; it paused for ${moved.pauseMs} ms`;
    const checksum = moved.digest === null ? "" : `\nboth sides have the checksum ${moved.digest.slice(0, 16)}`;
    printResult(call, shell, moved, `${title} has migrated from ${moved.from} to ${moved.to} in ${took}${pause}${checksum}`);
  });
  return exit.done;
};

function parseLimits(call: Invocation) {
  const pause = call.text("max-pause");
  const pauseMs = pause === undefined ? undefined : parseDurationMs(pause);
  if (pauseMs !== undefined && !(pauseMs >= 10 && pauseMs <= 60_000))
    throw usage("--max-pause takes a time from 10ms to 1m", "for example --max-pause 300ms");
  return { pauseMs, bytesPerSecond: parseBandwidth(call), ...(call.switched("verify") && { verify: true }) };
}

export function parseBandwidth(call: Invocation): number | undefined {
  const bandwidth = call.text("bandwidth");
  const bytesPerSecond = bandwidth === undefined ? undefined : parseBytes(bandwidth.replace(/\/s$/, ""));
  if (bytesPerSecond !== undefined && !(bytesPerSecond >= 64 * 1024))
    throw usage("--bandwidth takes the bytes of one second, at least 64KiB", "for example --bandwidth 50MiB");
  return bytesPerSecond;
}

function chooseInstance(workload: WorkloadShown, given: string | undefined): InstanceShown {
  const [instance, other] = selectPlacements(workload, given).filter((each) => workload.instances.includes(each));
  if (instance === undefined) {
    const volume = workload.volumes.find(({ id }) => id.startsWith(`${given ?? workload.name}.`));
    const hint = volume && `it starts where its volumes are; to move them: aether volume migrate ${shownVolumeName(volume)}`;
    throw new Failure(
      exit.rejected,
      `${given ?? workload.name} is not running`,
      hint ?? `see: aether workload show ${workload.fullName ?? workload.name}`,
    );
  }
  if (other !== undefined && other.name !== instance.name)
    throw usage(
      `${workload.name} has several instances`,
      `name one: aether workload migrate ${instance.fullName ?? instance.name}`,
    );
  return instance;
}
