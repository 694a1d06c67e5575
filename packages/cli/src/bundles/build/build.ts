/** `aether bundle build`. */
import { resolve } from "node:path";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { bundleCache, formatSaved, signerWith } from "../archive/save.ts";
import { buildRoles } from "./build-role.ts";
import { findLauncher } from "./launcher.ts";
import type { LockMode } from "./lock.ts";
import { readSpecFiles } from "./spec-file.ts";

export const run: Run = async (call, shell) => {
  const lockMode = readLockMode(call);
  const roles = await readSpecFiles(call.text("spec") ?? "");
  const sign = signerWith(call.texts("key"), shell);
  if (call.switched("dry-run")) {
    const lines = roles.map(
      ({ name, spec, sequence, target: { os, architecture } }) =>
        `${name} ${spec.bundle_version} (sequence ${sequence}) for ${os.id} ${os.codename} on ${architecture}: the spec is valid`,
    );
    const listed = roles.map(({ name, sequence, target, spec }) => ({ role: name, sequence, ...target, spec }));
    printResult(call, shell, { roles: listed }, lines.join("\n"));
    return exit.done;
  }
  const cache = bundleCache(shell.env);
  const progress = follow(shell);
  const bundles = await untilInterrupted(shell, async () => {
    return buildRoles(roles, {
      to: resolve(homePath(call.text("to") ?? ".")),
      cache,
      lockMode,
      launcher: findLauncher(),
      sign,
      env: shell.env,
      report: (text) => progress.inform(text),
      warn: progress.printLine,
    });
  });
  progress.end();
  printResult(call, shell, { bundles }, bundles.map(formatSaved).join("\n"));
  return exit.done;
};

function readLockMode(call: Invocation): LockMode {
  const isLocked = call.switched("locked");
  const isUpdate = call.switched("update");
  if (isLocked && isUpdate) throw usage("--locked keeps the lock, and --update replaces it", "give one of the two");
  if (isLocked) return "locked";
  return isUpdate ? "update" : "reuse";
}
