/**
 * Starts the release that the data folder selects, whichever aetherd was started, and supervises the trial of a new one. In a trial the new
 * release runs as a child of the old one, which stays selected unless the child passes. To "become" a program is to replace this process
 * with it, so such a call returns only when it has failed, with the reason.
 */
import { realpathSync } from "node:fs";
import { addressText } from "@aether/core/internal/kernel/address";
import { awaitEnd, isAlive, ownProcess, signalProcess } from "@aether/system/internal/process-table";
import { clientTls } from "../base/pki/tls.ts";
import { makePeerHttp } from "../cluster/member/peer-http.ts";
import { ReleaseFolder, type Selection, type Trial } from "../cluster/upgrade/folder.ts";
import { become, commandLineOf, ownProgram } from "../cluster/upgrade/program.ts";
import { ownCommandLine } from "../host/own-command-line.ts";
import { TrialMonitor } from "../cluster/upgrade/trial-monitor.ts";
import { endWithSupervisor, isOnTrial } from "../cluster/upgrade/trial-process.ts";
import { recordFailure } from "../cluster/upgrade/trial-supervisor.ts";
import { routeVia } from "../cluster/member/address-book.ts";
import { parseConfiguration, peekDataDir, type Text } from "./configuration.ts";
import { exitCodes, type ExitCode } from "../base/process/exit-codes.ts";
import { standardLog } from "../base/process/log.ts";

export interface NotLaunched {
  readonly code: ExitCode;
  readonly errors: readonly string[];
}

/** Null when this program is the one to run. Does not return when it becomes another. `text` is the node's configuration. */
export async function launch(text: Text, env: NodeJS.ProcessEnv): Promise<NotLaunched | null> {
  const own = ownProgram();
  if (isOnTrial()) endWithSupervisor();
  const dataDir = peekDataDir(text);
  if (dataDir === null || isOnTrial()) return null;
  const folder = new ReleaseFolder(dataDir);
  const remedy = `remove ${folder.selectionFile} to run the installed ${own.release.version}, then: aether cluster upgrade`;
  const selection = await folder.selection().catch((error: NodeJS.ErrnoException) => error);
  // An error without a system code is a damaged file. A folder that cannot be read at all is reported by whoever opens the log.
  if (selection instanceof Error)
    return selection.code === undefined
      ? { code: exitCodes.usage, errors: [`the selection of releases is damaged; ${remedy}`] }
      : null;
  const { current, trial } = selection;
  const isOther = current !== null && current !== own.release.id;
  // The selected release supervises a pending trial itself. Only Aether's first release cannot, so this program then does it instead.
  // That release is the one without a build suffix ("+") in its id.
  if (isOther && (trial === null || current.includes("+"))) {
    return {
      code: exitCodes.usage,
      errors: [`release ${current} cannot be started: ${await becomeOther(folder, current)}; ${remedy}`],
    };
  }
  if (trial === null) return null;
  const ended = await supervise(folder, selection, trial, text, env).catch((error: Error) => error);
  if (ended instanceof Error) {
    // A full disk must not keep the member down. The trial stays on file for the next start.
    standardLog({}).error("trial-failed", { release: trial.id, why: ended.message, next: "the release of before runs again" });
    if (isOther) await becomeRelease(folder, current);
    return null;
  }
  if (ended !== null) return ended;
  await startAgain(dataDir);
  return { code: exitCodes.restart, errors: [] };
}

/**
 * Puts the selected release, or else this program again, into this very process: whatever supervises it sees no end. Only returns where the
 * system cannot do that; then the exit code asks the supervisor to start it.
 */
export async function startAgain(dataDir: string): Promise<void> {
  const folder = new ReleaseFolder(dataDir);
  const current = isOnTrial()
    ? null
    : await folder.selection().then(
        (selection) => selection.current,
        () => null,
      );
  if (current !== null) await becomeRelease(folder, current);
  become(ownCommandLine());
}

async function becomeOther(folder: ReleaseFolder, id: string): Promise<string> {
  // If this program already runs from that release's folder, it would restart itself for ever.
  const isHere = (await folder.find(id)) !== null && ownProgram().files?.root === realpathSync(folder.folderOf(id));
  return isHere ? "its files have changed" : becomeRelease(folder, id);
}

async function becomeRelease(folder: ReleaseFolder, id: string): Promise<string> {
  const release = await folder.find(id);
  return release === null ? "its files are gone" : become(commandLineOf(folder.folderOf(id), release, process.argv.slice(2)), id);
}

/** Null when the trial is over and the member is to run on. */
async function supervise(
  folder: ReleaseFolder,
  selection: Selection,
  trial: Trial,
  text: Text,
  env: NodeJS.ProcessEnv,
): Promise<NotLaunched | null> {
  const loaded = await parseConfiguration(text, env);
  if ("errors" in loaded) return { code: exitCodes.usage, errors: loaded.errors };
  const { cluster, node, listen, routes, routeOverrides, dataDir } = loaded.configuration;
  const log = standardLog({ node: node.name });
  const { runTrial } = await import("../cluster/upgrade/trial.ts");
  const { supervisor, child } = trial;
  // An earlier start has begun this trial. Unless its supervisor still runs, the trial was interrupted, and counts as failed.
  if (supervisor !== null) {
    if (supervisor.pid !== ownProcess().pid && isAlive(supervisor))
      return { code: exitCodes.inUse, errors: [`process ${supervisor.pid} runs this node`] };
    if (child !== undefined && signalProcess(child, "SIGKILL")) await awaitEnd(child, 10_000);
    await recordFailure(folder, log, selection, trial, "the member was killed, or its machine restarted, during its trial");
    return null;
  }
  // The member on trial is asked at its own listening address, over loopback if it listens on all addresses.
  const host = { "0.0.0.0": "127.0.0.1", "::": "::1" }[listen.host] ?? listen.host;
  const address = addressText({ host, port: listen.port });
  const dialAt = routeVia({ ...routes, ...routeOverrides });
  const http = makePeerHttp(clientTls(loaded.tls, { clusterId: cluster.id }), (to) => (to === address ? to : dialAt(to)));
  const stop = new AbortController();
  process.on("SIGTERM", () => stop.abort()).on("SIGINT", () => stop.abort());
  const monitor = new TrialMonitor(http, cluster.id, address, () => performance.now());
  await runTrial({ dataDir, folder, args: process.argv.slice(2), monitor, log, stopped: stop.signal }, selection, trial);
  http.close();
  return stop.signal.aborted ? { code: exitCodes.done, errors: [] } : null;
}
