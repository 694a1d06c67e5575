/** `[build]`: has the container engine of this computer build an image, and save it as an archive. */
import { spawn } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import { createWriteStream, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import type { WorkloadFile } from "@aether/core/internal/workloads/file/schema";
import { UnfitArchive } from "@aether/node/internal/agent/workloads/archive/entries";
import { errnoOf } from "@aether/system/internal/durable-file";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

type Build = NonNullable<WorkloadFile["build"]>;
type Caller = Pick<Shell, "env" | "err">;

/** By the command's shell, then by what was built. A plan and its release, and services with one context, share a build. */
const archives = new WeakMap<Caller, Map<string, Promise<string>>>();
const folders: string[] = [];

/** `context` is an absolute path. The archive lasts until this process ends. */
export function buildImage(context: string, build: Build, shell: Caller): Promise<string> {
  const { dockerfile, target, platform, args = {} } = build;
  const options = [
    ...(dockerfile === undefined ? [] : [`--file=${resolve(context, dockerfile)}`]),
    ...(target === undefined ? [] : [`--target=${target}`]),
    ...(platform === undefined ? [] : [`--platform=${platform}`]),
    ...Object.entries(args).map(([name, value]) => `--build-arg=${name}=${value}`),
  ];
  const tag = `localhost/aether-build:${hash("sha256", JSON.stringify([context, options])).slice(0, 16)}`;
  const known = archives.get(shell) ?? new Map<string, Promise<string>>();
  const archive = known.get(tag) ?? buildAndSave(context, options, tag, shell);
  archives.set(shell, known.set(tag, archive));
  return archive;
}

async function buildAndSave(context: string, options: readonly string[], tag: string, shell: Caller): Promise<string> {
  const engine = await findEngine(shell);
  const run = async (verb: string, words: readonly string[], outputFile?: string): Promise<void> => {
    if ((await runEngine(engine, [verb, ...words], shell.env, shell.err, outputFile)) !== 0)
      throw new Failure(exit.failed, printable(`${engine} ${verb} has failed for ${context}`), "its output is above");
  };
  shell.err(`building ${printable(context)} with ${printable(engine)}\n`);
  await run("build", [`--tag=${tag}`, ...options, context]);
  const folder = mkdtempSync(join(tmpdir(), "aether-build-"));
  if (folders.push(folder) === 1) removeFoldersAtExit();
  const archive = join(folder, `${basename(context)}-image.tar`);
  // Docker as a snap has a temporary folder of its own. podman cannot write to its output here: it opens /dev/stdout, which is a socket.
  if (basename(engine) === "docker") await run("save", [tag], archive);
  else await run("save", [`--output=${archive}`, tag]);
  await removeTimes(archive);
  return archive;
}

/** An archive that cannot be read here stays as it is, since a node's engine may still load it. */
async function removeTimes(archive: string): Promise<void> {
  const { copyWithoutTimes } = await import("@aether/node/internal/agent/workloads/archive/image");
  const copy = `${archive}.copy`;
  try {
    await copyWithoutTimes(archive, copy);
    renameSync(copy, archive);
  } catch (error) {
    if (!(error instanceof UnfitArchive)) throw error;
  }
}

/** A signal would end the process without its `exit` event. A command that has a handler of its own decides by itself when it ends. */
function removeFoldersAtExit(): void {
  process.once("exit", () => folders.forEach((each) => rmSync(each, { recursive: true, force: true })));
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.prependListener(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(exit.interrupted);
    });
}

/** The first that works. Many computers have Docker's command and no daemon for it, or one that the user may not reach. */
async function findEngine({ env }: Caller): Promise<string> {
  const chosen = env["AETHER_BUILD_ENGINE"] || undefined;
  const faults: string[] = [];
  for (const engine of chosen === undefined ? ["docker", "podman"] : [chosen]) {
    const code = await runEngine(engine, ["version"], env, () => undefined);
    if (code === 0) return engine;
    faults.push(code === null ? `${engine} is not installed` : `\`${engine} version\` fails`);
  }
  throw new Failure(
    exit.failed,
    printable(`cannot build an image: ${faults.join(", and ")}`),
    "install or start Docker or podman; or build the image elsewhere, and name it in image",
  );
}

/** Its exit code, or null if there is no such program. */
async function runEngine(
  engine: string,
  words: readonly string[],
  env: Shell["env"],
  print: (text: string) => void,
  outputFile?: string,
) {
  // An attestation holds the time of the build, so each deployment of the same sources would be a new release.
  // In its own format, podman drops a HEALTHCHECK.
  const defaults = { BUILDX_NO_DEFAULT_ATTESTATIONS: "1", BUILDAH_FORMAT: "docker" };
  const child = spawn(engine, words, { env: { ...defaults, ...env }, stdio: ["ignore", "pipe", "pipe"] });
  const printed = outputFile === undefined ? [child.stdout, child.stderr] : [child.stderr];
  for (const output of printed) output.setEncoding("utf8").on("data", print);
  const ended = once(child, "close").then(
    ([code]) => (code as number | null) ?? 1,
    (error: unknown) => (errnoOf(error) === "ENOENT" ? null : 1),
  );
  if (outputFile !== undefined) await pipeline(child.stdout, createWriteStream(outputFile));
  return ended;
}
