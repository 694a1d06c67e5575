/** A folder that stands for a bare Debian 12 with systemd. It has no programs, so nothing of this machine is run or changed. */
import { lstatSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { onTestFinished } from "vitest";
import { makeKey } from "@aether/core/internal/identity/signature/testing/keys";
import { makeTestBundle, type TestBundleOptions } from "../../../host/role-bundle/testing/test-bundle.ts";
import type { LauncherHost, RunOptions, Words } from "../launcher/component.ts";
import type { LauncherEvent, Verb } from "../launcher/events.ts";
import type { LauncherOptions, LaunchEnvironment } from "../launcher/launch.ts";
import { runLauncher } from "../launcher/run.ts";

export const testKey = makeKey("release");
export const testTrust = { signers: [testKey.signer], threshold: 1 };

/** Signed by `testKey`, for this processor. */
export const signedBundle = (options: TestBundleOptions = {}) =>
  makeTestBundle({
    signWith: testKey,
    ...options,
    requires: { architecture: process.arch === "arm64" ? "arm64" : "amd64", ...options.requires },
  });

type Answer = Partial<Awaited<ReturnType<LauncherHost["run"]>>>;

/** By the program's name. What one leaves out is exit code 0 and no output. */
export type FakePrograms = Record<string, (args: readonly string[], options: RunOptions) => Answer | Promise<Answer>>;

/** It is removed when the test ends. */
export function makeFakeRoot(programs: FakePrograms = {}, surroundings: Partial<LaunchEnvironment> = {}) {
  const root = mkdtempSync(join(tmpdir(), "aether-root-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const write = (path: string, content: string | Uint8Array, mode = 0o644): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content, { mode });
  };
  const uid = process.getuid?.();
  const gid = process.getgid?.();
  write("/etc/os-release", "ID=debian\nVERSION_CODENAME=bookworm\n");
  write("/etc/passwd", `root:x:${uid}:${gid}::/root:/bin/bash\n`);
  write("/etc/group", `root:x:${gid}:\n`);
  mkdirSync(join(root, "run/systemd/system"), { recursive: true });
  const calls: Words[] = [];
  const events: LauncherEvent[] = [];
  const run: LauncherHost["run"] = async (words, options = {}) => {
    calls.push(words);
    const answer = (await programs[words[0]]?.(words.slice(1), options)) ?? {
      code: null,
      stderr: `${words[0]} is not installed`,
    };
    return { code: 0, stdout: "", stderr: "", ...answer };
  };
  const launch = (verb: Verb, source?: LauncherOptions["source"], options: Partial<LauncherOptions> = {}) =>
    runLauncher(
      { verb, source, root, launcherVersion: "0.6.0", trust: testTrust, onEvent: (event) => events.push(event), ...options },
      { run, ...surroundings },
    );
  const read = (path: string): string => readFileSync(join(root, path), "utf8");
  return { root, programs, calls, events, write, read, launch, snapshot: () => snapshot(root) };
}

/** Differs after any write below `root`, also one of the same bytes. */
function snapshot(root: string): Record<string, string> {
  const paths = readdirSync(root, { recursive: true, withFileTypes: true }).map(({ parentPath, name }) => join(parentPath, name));
  const describe = ({ ino, ctimeNs }: { ino: bigint; ctimeNs: bigint }): string => `${ino} ${ctimeNs}`;
  return Object.fromEntries(paths.map((path) => [relative(root, path), describe(lstatSync(path, { bigint: true }))]));
}
