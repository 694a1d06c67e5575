/**
 * `aether cluster rotate-secret`. The members carry a rotation through; this starts, follows, shortens or aborts it. The overlap is the time
 * in which the old and the new CA are both accepted. A pin identifies a secret by its CA, without revealing it.
 */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { RotationShown } from "@aether/core/internal/identity/rotation/routes";
import { isRunning, overlapMsDefault, overlapMsMax } from "@aether/core/internal/identity/rotation/transitions";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import { clientOf, once } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { isOutage } from "../../base/context/https-api.ts";
import { withFeature } from "../../base/context/with-feature.ts";
import { pinOfSecret } from "../../base/pki/rotated-secret.ts";
import { changeOperators } from "../operator/record.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage, type ExitCode } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { findNewSecret, prepareSecret, readGivenSecret, settleSecret } from "./new-secret.ts";
import { readRotation } from "./read.ts";
import { lossText, progressText, statusText } from "./text.ts";

interface Rotating {
  readonly call: Invocation;
  readonly shell: Shell;
  readonly connection: Connection;
}

const modes = ["status", "resume", "finish", "abort"] as const;
const followMsDefault = 120_000;
const pollMs = 250;

export const run: Run = async (call, shell) => {
  const [mode, other] = modes.filter((name) => call.switched(name));
  const file = call.text("secret-file");
  const overlap = call.text("overlap");
  if (other !== undefined) throw usage(`--${mode} and --${other} exclude each other`, "give one of them");
  const hasStartFlag = overlap !== undefined || (file !== undefined && mode !== "resume");
  if (mode !== undefined && hasStartFlag)
    throw usage(
      `--${overlap === undefined ? "secret-file" : "overlap"} does not go with --${mode}`,
      "it is for starting a rotation",
    );
  const overlapMs = overlap === undefined ? overlapMsDefault : parseOverlap(overlap);
  const given = file === undefined ? undefined : await readGivenSecret(file);
  const use = async (connection: Connection): Promise<ExitCode> => {
    const r = { call, shell, connection };
    const found = await readRotation(connection.api);
    if (mode === "status" || (mode === "resume" && (found === null || !isRunning(found.phase)))) return show(r, found);
    if (mode === "abort")
      return clientOf(connection.api)
        .rotation.abort(once())
        .then(async () => show(r, await readRotation(connection.api)));
    const running = found !== null && isRunning(found.phase) ? found : null;
    if (mode === "finish") await finish(r, running);
    else if (running === null) await start(r, given, overlapMs);
    else await resume(r, running, given, overlap === undefined ? undefined : overlapMs);
    return followToEnd(r);
  };
  return withFeature("rotations of the cluster secret", call, shell, use, 4);
};

async function start(r: Rotating, given: string | undefined, overlapMs: number): Promise<void> {
  const { call, shell, connection } = r;
  const { name } = connection.context.cluster;
  const overlap = call.text("overlap") ?? "24h";
  const what = `This replaces the secret and the CA of ${name}; people and agents that do not connect within ${overlap} lose access`;
  await confirm(shell, what, call.switched("yes"));
  const { secret, file, discardUnless } = await prepareSecret(shell.home, name, given);
  try {
    // Only people on the cluster's record of operators get a new certificate, so `changeOperators` brings that up to date first.
    await changeOperators(connection, shell.home, () =>
      clientOf(r.connection.api).rotation.start(once({ body: { secret, overlapMs } })),
    );
  } catch (error) {
    // A retried request can be refused although its first attempt was accepted, so ask which secret the cluster is rotating to.
    if (error instanceof Failure && error.code === exit.rejected)
      await discardUnless((await readRotation(connection.api))?.next.pin);
    throw error;
  } finally {
    if (file !== null && existsSync(file)) shell.err(`the new secret is kept in ${file}\n`);
  }
}

/**
 * Resumes a running rotation. It sends the secret again, since the only member that had it may be gone, and records the operators again,
 * since after a recovery none is on record.
 */
async function resume(r: Rotating, running: RotationShown, given: string | undefined, overlapMs?: number): Promise<void> {
  const { name } = r.connection.context.cluster;
  const hint = "follow it with --resume; rotate again when it has ended";
  if (given !== undefined && (await pinOfSecret(name, given)) !== running.next.pin)
    throw new Failure(exit.rejected, `${running.by} is rotating to another secret`, hint);
  if (overlapMs !== undefined && overlapMs !== running.overlapMs)
    throw new Failure(
      exit.rejected,
      "a rotation with another overlap is running",
      "follow it with --resume, or shorten it with --finish",
    );
  r.shell.err(`following rotation ${running.number} by ${running.by}\n`);
  await changeOperators(r.connection, r.shell.home, () => Promise.resolve());
  const secret = given ?? (await findNewSecret(r.shell.home, name, running));
  const membersMayLackSecret = running.phase === "distributing" || running.phase === "reissuing";
  if (membersMayLackSecret && secret !== undefined)
    await clientOf(r.connection.api).rotation.start(once({ body: { secret, overlapMs: running.overlapMs } }));
}

async function finish(r: Rotating, running: RotationShown | null): Promise<void> {
  if (running !== null) await confirm(r.shell, lossText(running), r.call.switched("yes"));
  await changeOperators(r.connection, r.shell.home, () => clientOf(r.connection.api).rotation.finish(once()));
}

/** Polls until the rotation ends. These requests also get this context its own new certificate. */
async function followToEnd(r: Rotating): Promise<ExitCode> {
  const { call, shell, connection } = r;
  const until = performance.now() + (call.duration("timeout") ?? followMsDefault);
  const progress = follow(shell);
  try {
    for (; ; await sleep(pollMs)) {
      const isLate = performance.now() >= until;
      const rotation = await readRotation(connection.api).catch((error: unknown) => {
        if (isLate || !isOutage(error)) throw error;
        return null;
      });
      if (rotation === null) continue;
      if (isRunning(rotation.phase) && !isLate && !call.switched("detach")) {
        progress.say(progressText(rotation));
        continue;
      }
      progress.end();
      await show(r, rotation);
      if (rotation.phase === "aborted")
        throw new Failure(exit.failed, "the rotation was aborted", "the old secret stays in force");
      if (rotation.phase === "done" || call.switched("detach")) return exit.done;
      const hint = "it goes on by itself; to follow it again: aether cluster rotate-secret --resume";
      throw new Failure(exit.notReady, "the rotation has not ended yet", hint);
    }
  } catch (error) {
    progress.end();
    throw error;
  }
}

async function show({ call, shell, connection }: Rotating, rotation: RotationShown | null): Promise<ExitCode> {
  const settled = rotation?.phase === "done" ? await settleSecret(shell.home, connection.context.cluster.name, rotation) : null;
  const words = [statusText(rotation), ...(settled?.notes ?? []).map((note) => `note: ${note}`)].join("\n");
  printResult(call, shell, { rotation, secretFile: settled?.file ?? null }, words);
  return exit.done;
}

/** Parsed here because flags of the kind "duration" allow at most one day. */
function parseOverlap(text: string): number {
  const ms = parseDurationMs(text.toLowerCase());
  if (ms >= 0 && ms <= overlapMsMax) return ms;
  throw usage(
    `--overlap ${JSON.stringify(text)}: 0, or up to 30d with a unit (s, m, h, d), is expected`,
    "for example --overlap 2h, or --overlap 7d",
  );
}
