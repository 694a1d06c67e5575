/** The host as components observe it. */
import { existsSync } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { ifMissing } from "@aether/system/internal/durable-file";
import { runToEnd } from "@aether/system/internal/run-to-end";
import type { LauncherHost, RunOptions, Words } from "./component.ts";
import { digestFile } from "./store.ts";

const programFolders = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/** Programs are looked for below `root` only, so a folder that stands for a host never runs this machine's apt or systemctl. */
export const programRunner =
  (root: string, signal?: AbortSignal): LauncherHost["run"] =>
  async ([name, ...words], { input = "", environment, timeoutMs = 120_000 } = {}) => {
    const places = name.startsWith("/") ? [name] : programFolders.map((folder) => join(folder, name));
    const program = places.map((place) => join(root, place)).find((path) => existsSync(path));
    if (program === undefined) return { code: null, stdout: "", stderr: `${name} is not installed` };
    // Not the caller's environment: output is parsed, and a proxy or a token of the caller must not reach a service that is started.
    const env = { PATH: programFolders.join(":"), LC_ALL: "C", HOME: "/root", ...environment };
    const options = { env, cwd: root, timeout: timeoutMs, maxBuffer: 64 << 20, ...(signal === undefined ? {} : { signal }) };
    const { error, stdout, stderr } = await runToEnd(program, words, options, (stdin) => stdin.on("error", () => {}).end(input));
    // A program that was stopped has observed nothing, and must not be taken for a missing one.
    signal?.throwIfAborted();
    if (error === null) return { code: 0, stdout, stderr };
    if (typeof error.code === "number") return { code: error.code, stdout, stderr };
    const why = error.killed === true ? `it did not end within ${timeoutMs / 1_000} s` : (error.signal ?? error.code);
    return { code: null, stdout, stderr: `${stderr}\n${why}` };
  };

export const fileInspector =
  (root: string): LauncherHost["inspect"] =>
  async (path) => {
    const found = await stat(join(root, path)).catch(ifMissing(null));
    if (found === null) return null;
    const digest = found.isFile() ? await digestFile(join(root, path)) : "";
    return { digest, mode: found.mode & 0o7777, uid: found.uid, gid: found.gid };
  };

/** Returns the program's output, or throws with the end of what it said. */
export async function runChecked(host: Pick<LauncherHost, "run">, words: Words, options?: RunOptions): Promise<string> {
  const { code, stdout, stderr } = await host.run(words, options);
  if (code === 0) return stdout;
  throw new Error(`${words.slice(0, 4).join(" ")} failed: ${lastLines(stderr.trim() === "" ? stdout : stderr)}`);
}

export const lastLines = (text: string, count = 6): string =>
  text
    .trim()
    .split(/\s*\n\s*/)
    .slice(-count)
    .join("; ")
    .slice(-1_000);
