/** `aether lab down`. The machines are destroyed even if they cannot be removed from the cluster. */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { readIfThere } from "@aether/system/internal/durable-file";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { withConnection, resolveContext } from "../../base/context/connection.ts";
import { revokeToken } from "../image/tokens.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { runningBmc } from "./client.ts";
import { exampleFleet, systemName } from "./example.ts";
import { listBoxes, labFiles, readJson, type Lab, type LabFiles } from "./lab-file.ts";
import { removeRows } from "./rows.ts";

const byHand = "aether machine retire NAME --keep-disks --force --reason gone";

export const run: Run = async (call, shell) => {
  const cluster = (await resolveContext(call, shell)).cluster.name;
  const files = labFiles(shell.home, cluster);
  if (!existsSync(files.folder)) {
    printResult(call, shell, { deleted: [], forgotten: [] }, `cluster ${cluster} has no lab`);
    return exit.done;
  }
  const lab = await readJson<Lab>(files.lab).catch(() => null);
  const deleted = lab === null ? [] : listBoxes(lab).map(({ name }) => name);
  await confirm(shell, "this ends the lab's machines and deletes their disks", call.switched("yes"));
  const forgotten = lab === null ? [] : await leaveCluster(call, shell, lab);
  await removeLab(files, lab);
  if (forgotten instanceof Failure)
    throw new Failure(
      forgotten.code,
      `the lab is gone, but the cluster may still list its machines: ${forgotten.message}`,
      `for each: ${byHand}`,
    );
  const words = [
    `the lab is gone: ${counted(deleted.length, "machine")} with their disks, and the image with its token`,
    forgotten.length === 0
      ? "no machine was removed from the cluster"
      : `retired and forgotten, with their nodes: ${forgotten.join(", ")}`,
    `what you have applied stays, and so does the artifact ${systemName}`,
  ];
  printResult(call, shell, { deleted, forgotten }, words.join("\n"));
  return exit.done;
};

async function leaveCluster(call: Invocation, shell: Shell, lab: Lab): Promise<readonly string[] | Failure> {
  const progress = follow(shell);
  try {
    return await withConnection(call, shell, async ({ api }) => {
      // Revoke the token first, or a forgotten machine would be discovered again. The cluster may have dropped an expired token already.
      await revokeToken(api, lab.tokenId).catch((error: unknown) => {
        if (!(error instanceof Failure) || error.reason !== "not_found") throw error;
      });
      return removeRows(api, listBoxes(lab), (text) => progress.inform(text));
    });
  } catch (error) {
    if (error instanceof Failure) return error;
    throw error;
  } finally {
    progress.end();
  }
}

async function removeLab(files: LabFiles, lab: Lab | null): Promise<void> {
  const running = (await runningBmc(files))?.process;
  if (running !== undefined)
    for (const signal of ["SIGTERM", "SIGKILL"] as const) if (signalProcess(running, signal)) await awaitEnd(running, 10_000);
  if (lab?.fleetFile != null && (await readIfThere(lab.fleetFile)) === exampleFleet(lab)) await rm(lab.fleetFile);
  for (const path of [files.password, files.folder]) await rm(path, { recursive: true, force: true, maxRetries: 3 });
}
