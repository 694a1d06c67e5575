/**
 * `aether cluster rotate-secret`. The members carry a rotation through; this command starts, follows, shortens or aborts it.
 *
 * The flags are checked and the secret's file is read before the cluster is asked. Then the mode and the cluster's newest rotation decide:
 *
 * | mode     | while no rotation runs                 | while a rotation runs                          |
 * |----------|----------------------------------------|------------------------------------------------|
 * | no flag  | confirm, start one, follow it          | resume it, follow it                           |
 * | --resume | show the newest one, start none        | resume it, follow it                           |
 * | --finish | send the request unasked, then follow  | confirm, end the overlap, follow it            |
 * | --abort  | send the request, show the result      | the same; only the first phase can be aborted  |
 * | --status | show the newest one                    | show it                                        |
 *
 * Showing always exits with 0. Following exits with 0 when the rotation is done, 1 when it was aborted, and 5 when `--timeout` has passed.
 * With `--detach`, following ends at the cluster's first answer, and a rotation that still runs gives 0.
 *
 * A rotation runs through the phases distributing, reissuing, switching and retiring, and ends as done or aborted. The overlap is the time in
 * which the old and the new CA are both accepted. A pin identifies a secret by its CA, without revealing it.
 * See docs/internals/identity.md.
 */
import { existsSync } from "node:fs";
import type { RotationShown } from "@aether/core/internal/identity/rotation/routes";
import { isRunning, overlapMsDefault, overlapMsMax } from "@aether/core/internal/identity/rotation/transitions";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import { clientOf, once } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { isOutage } from "../../base/context/https-api.ts";
import { pinOfSecret } from "../../base/pki/rotated-secret.ts";
import { changeOperators } from "../operator/record.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage, type ExitCode } from "../../base/terminal/failure.ts";
import { follow, type Follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { findNewSecret, prepareSecret, readGivenSecret, settleSecret } from "./new-secret.ts";
import { readRotation } from "./read.ts";
import { lossText, progressText, statusText } from "./text.ts";
import { renewHostKeys } from "./renew-host-keys.ts";
import { warnOfSuspendedRules } from "../operator/suspended-rules.ts";
import { waitFor } from "../../base/terminal/wait.ts";

const modeFlags = ["status", "resume", "finish", "abort"] as const;

/** The command line, checked. */
interface Options {
  /** "rotate" is the mode without a flag. */
  readonly mode: (typeof modeFlags)[number] | "rotate";
  /** The content of --secret-file. Without that flag a new rotation generates its secret. */
  readonly givenSecret: string | undefined;
  readonly givenOverlapMs: number | undefined;
}

export interface Rotating {
  readonly call: Invocation;
  readonly shell: Shell;
  readonly connection: Connection;
  readonly givenSecret: Options["givenSecret"];
}

const followMsDefault = 120_000;

export const run: Run = async (call, shell) => {
  const options = await readOptions(call);
  const use = (connection: Connection) => carryOut({ call, shell, connection, givenSecret: options.givenSecret }, options);
  return withConnection(call, shell, use);
};

async function readOptions(call: Invocation): Promise<Options> {
  const [modeFlag, secondModeFlag] = modeFlags.filter((name) => call.switched(name));
  if (secondModeFlag !== undefined) throw usage(`--${modeFlag} and --${secondModeFlag} exclude each other`, "give one of them");
  const mode = modeFlag ?? "rotate";

  const secretFile = call.text("secret-file");
  const overlap = call.text("overlap");
  const misplaced = (flag: string): Failure => usage(`--${flag} does not go with --${mode}`, "it is for starting a rotation");
  if (overlap !== undefined && mode !== "rotate") throw misplaced("overlap");
  // --resume takes a secret too, because it may have to send the secret again.
  if (secretFile !== undefined && mode !== "rotate" && mode !== "resume") throw misplaced("secret-file");

  const givenOverlapMs = overlap === undefined ? undefined : parseOverlap(overlap);
  // A secret that is not one line of 32 to 4,096 characters is a usage error.
  const givenSecret = secretFile === undefined ? undefined : await readGivenSecret(secretFile);
  return { mode, givenSecret, givenOverlapMs };
}

/** --overlap is parsed here, because flags of the kind "duration" allow at most one day. */
function parseOverlap(text: string): number {
  const ms = parseDurationMs(text.toLowerCase());
  if (ms >= 0 && ms <= overlapMsMax) return ms;
  throw usage(
    `--overlap ${JSON.stringify(text)}: 0, or up to 30d with a unit (s, m, h, d), is expected`,
    "for example --overlap 2h, or --overlap 7d",
  );
}

async function carryOut(rotating: Rotating, options: Options): Promise<ExitCode> {
  const newest = await readRotation(rotating.connection.api);
  const running = newest !== null && isRunning(newest.phase) ? newest : null;
  switch (options.mode) {
    case "status":
      return show(rotating, newest);
    case "abort":
      return abort(rotating);
    case "finish":
      await finish(rotating, running);
      return followToEnd(rotating);
    case "resume":
      if (running === null) return show(rotating, newest);
      await resume(rotating, running, options);
      return followToEnd(rotating);
    case "rotate":
      if (running === null) await start(rotating, options);
      else await resume(rotating, running, options);
      return followToEnd(rotating);
  }
}

async function start({ call, shell, connection }: Rotating, options: Options): Promise<void> {
  const clusterName = connection.context.cluster.name;
  const overlapMs = options.givenOverlapMs ?? overlapMsDefault;
  const overlapText = call.text("overlap") ?? "24h";
  const loss = `people and agents that do not connect within ${overlapText} lose access`;
  // Without --yes and without a terminal, `confirm` fails.
  await confirm(shell, `This replaces the secret and the CA of ${clusterName}; ${loss}`, call.switched("yes"));

  // The secret is saved on this computer before any member learns it. `file` is null for a given secret that needs no copy here.
  const { secret, file, discardUnless } = await prepareSecret(shell.home, clusterName, options.givenSecret);
  try {
    // Only people on the cluster's record of operators get a new certificate, so `changeOperators` brings that up to date first.
    await changeOperators(connection, shell.home, () =>
      clientOf(connection.api).rotation.start(once({ body: { secret, overlapMs } })),
    );
  } catch (error) {
    // Only a refusal removes the file: after any other error, such as a timeout, the cluster may have taken the secret.
    if (error instanceof Failure && error.code === exit.rejected) {
      // A retried request can be refused although its first attempt was accepted, so the command asks which secret the cluster has taken.
      const newest = await readRotation(connection.api);
      // The file is deleted if this run made it, unless its secret has that pin.
      await discardUnless(newest?.next.pin);
    }
    throw error;
  } finally {
    if (file !== null && existsSync(file)) shell.err(`the new secret is kept in ${file}\n`);
  }
}

/** Gives a running rotation what it may have lost: the record of operators, and the new secret. Nobody is asked for confirmation. */
async function resume({ shell, connection }: Rotating, running: RotationShown, options: Options): Promise<void> {
  const clusterName = connection.context.cluster.name;
  await refuseOtherRotation(clusterName, running, options);
  shell.err(`following rotation ${running.number} by ${running.by}\n`);
  // After a recovery no operator is on record, and the rotation waits for one. This call records them and changes nothing else.
  await changeOperators(connection, shell.home, () => Promise.resolve());

  // The only member that had the secret may be gone, so the command sends it again. Without the secret the command only follows.
  const secret = options.givenSecret ?? (await findNewSecret(shell.home, clusterName, running));
  const membersMayLackSecret = running.phase === "distributing" || running.phase === "reissuing";
  if (membersMayLackSecret && secret !== undefined)
    await clientOf(connection.api).rotation.start(once({ body: { secret, overlapMs: running.overlapMs } }));
}

/** A secret or an overlap that the command line gives must be that of the running rotation. The default overlap is not compared. */
async function refuseOtherRotation(clusterName: string, running: RotationShown, options: Options): Promise<void> {
  const { givenSecret, givenOverlapMs } = options;
  if (givenSecret !== undefined && (await pinOfSecret(clusterName, givenSecret)) !== running.next.pin) {
    const hint = "follow it with --resume; rotate again when it has ended";
    throw new Failure(exit.rejected, `${running.by} is rotating to another secret`, hint);
  }
  if (givenOverlapMs !== undefined && givenOverlapMs !== running.overlapMs) {
    const hint = "follow it with --resume, or shorten it with --finish";
    throw new Failure(exit.rejected, "a rotation with another overlap is running", hint);
  }
}

/** Ends the overlap now. Without a running rotation nobody can lose access, so nothing is asked, and the cluster answers the request. */
async function finish({ call, shell, connection }: Rotating, running: RotationShown | null): Promise<void> {
  if (running !== null) await confirm(shell, lossText(running), call.switched("yes"));
  await changeOperators(connection, shell.home, () => clientOf(connection.api).rotation.finish(once()));
}

/** The cluster decides whether the rotation can still be aborted. Nobody is asked for confirmation. */
async function abort(rotating: Rotating): Promise<ExitCode> {
  const { api } = rotating.connection;
  await clientOf(api).rotation.abort(once());
  return show(rotating, await readRotation(api));
}

/** Follows the rotation, and shows its last state before the command ends or fails. */
async function followToEnd(rotating: Rotating): Promise<ExitCode> {
  const { call, shell } = rotating;
  const progress = follow(shell);
  try {
    const rotation = await pollRotation(rotating, progress);
    progress.end();
    await show(rotating, rotation);
    if (rotation.phase === "aborted") throw new Failure(exit.failed, "the rotation was aborted", "the old secret stays in force");
    if (rotation.phase === "done" || call.switched("detach")) return exit.done;
    const hint = "it goes on by itself; to follow it again: aether cluster rotate-secret --resume";
    throw new Failure(exit.notReady, "the rotation has not ended yet", hint);
  } catch (error) {
    progress.end();
    throw error;
  }
}

/**
 * Resolves with the rotation when it has ended or `--timeout` has passed; with `--detach`, at the first answer. These requests also get this
 * context its own new certificate.
 */
export function pollRotation({ call, connection }: Rotating, progress: Follow): Promise<RotationShown> {
  const withinMs = call.duration("timeout") ?? followMsDefault;
  return waitFor({ what: "the rotation has ended", withinMs, everyMs: 250, waitsOut: isOutage }, async () => {
    const rotation = await readRotation(connection.api);
    if (rotation === null)
      throw new Failure(exit.notFound, "the cluster has no rotation", "to start one: aether cluster rotate-secret");
    if (!isRunning(rotation.phase) || call.switched("detach")) return { ready: rotation };
    progress.inform(progressText(rotation));
    return { waiting: rotation.phase, orElse: rotation };
  });
}

/** Prints the rotation; null means that there never was one. */
async function show({ call, shell, connection, givenSecret }: Rotating, rotation: RotationShown | null): Promise<ExitCode> {
  // After a rotation that is done, `settleSecret` brings the cluster's folder on this computer up to date, and lists what the user still has
  // to do. This also happens with --status, because the command that started the rotation may not have seen its end.
  const settled = rotation?.phase === "done" ? await settleSecret(shell.home, connection.context.cluster.name, rotation) : null;
  if (rotation?.phase === "done" && !call.switched("status"))
    await renewHostKeys(shell, connection.context.cluster.name, rotation.next.pin, givenSecret);
  if (rotation?.phase === "done") await warnOfSuspendedRules(connection.api, shell);
  const notes = (settled?.notes ?? []).map((note) => `note: ${note}`);
  printResult(call, shell, { rotation, secretFile: settled?.file ?? null }, [statusText(rotation), ...notes].join("\n"));
  return exit.done;
}
