/**
 * The hooks of a repository in a folder, run as `git receive-pack` runs them: they may refuse a push, and they hear of one. See githooks(5).
 */
import { spawn } from "node:child_process";
import { constants } from "node:fs";
import { access, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { Oid } from "./object.ts";
import { Refused } from "./remote-faults.ts";
import { branch } from "./repository.ts";
import { ServerMessages } from "./side-band.ts";

/** No check takes so long. */
const hookMs = 600_000;
const nowhere = "0".repeat(40);

export interface HooksOf {
  /** The bare repository. */
  readonly dir: string;
  /** `core.hooksPath`, if it is given. */
  readonly hooksPath: string | undefined;
  readonly from: Oid | null;
  readonly to: Oid;
  readonly signal: AbortSignal;
}

/** Runs the hooks that may refuse the push, before the branch moves. `incoming`: the new objects' folder. Rejects with {@link Refused}. */
export async function askHooks(push: HooksOf, incoming: string): Promise<void> {
  const objects = resolve(push.dir, "objects");
  const quarantine = {
    GIT_OBJECT_DIRECTORY: incoming,
    GIT_ALTERNATE_OBJECT_DIRECTORIES: objects,
    GIT_QUARANTINE_PATH: incoming,
  };
  await ask(push, "pre-receive", [], quarantine);
  await ask(push, "update", [branch, push.from ?? nowhere, push.to], quarantine);
}

/** Runs the hooks that follow a push. Their failures are ignored. */
export async function tellHooks(push: HooksOf): Promise<void> {
  await ask(push, "post-receive", [], {}).catch(passOver);
  await ask(push, "post-update", [branch], {}).catch(passOver);
}

const passOver = (error: unknown): void => {
  if (!(error instanceof Refused)) throw error;
};

async function ask(push: HooksOf, name: string, words: readonly string[], env: Readonly<Record<string, string>>): Promise<void> {
  const hook = resolve(push.dir, push.hooksPath ?? "hooks", name);
  if (!(await isProgram(hook))) return;
  const { uid } = await stat(hook);
  // whoever may write there must not thereby run programs as this user
  if (uid !== 0 && uid !== process.getuid?.())
    throw new Refused(`${hook} belongs to another user: it is not run, and nothing is pushed past it`);
  const { code, output } = await run(hook, push, words, env);
  if (code !== 0) throw new Refused(`${push.dir} refuses the push: ${name} hook declined${output === "" ? "" : ` (${output})`}`);
}

const isProgram = (path: string): Promise<boolean> => succeeds(access(path, constants.X_OK));

function run(
  hook: string,
  { dir, from, to, signal }: HooksOf,
  words: readonly string[],
  env: Readonly<Record<string, string>>,
): Promise<{ readonly code: number | null; readonly output: string }> {
  const output = new ServerMessages();
  const { PATH, HOME, LANG } = process.env;
  // nothing else of this process's environment: it may hold secrets
  const child = spawn(hook, [...words], {
    cwd: dir,
    env: { PATH, HOME, LANG, GIT_DIR: ".", ...env },
    signal: AbortSignal.any([signal, AbortSignal.timeout(hookMs)]),
    killSignal: "SIGKILL",
  });
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes: Buffer) => output.add(bytes));
  // a hook need not read what it is told
  child.stdin.on("error", () => undefined);
  child.stdin.end(`${from ?? nowhere} ${to} ${branch}\n`);
  return new Promise((done, fail) => {
    child.on("error", (cause) => fail(new Refused(`${hook} did not run to its end: ${cause.message}`, { cause })));
    child.on("close", (code) => done({ code, output: output.text }));
  });
}
