/** What the launcher keeps on a host between runs (docs/internals/bundles.md). */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import type { RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { ifMissing, makeFolder, readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { LauncherFault, type LauncherResult, type Verb } from "./events.ts";
import type { Inputs } from "./inputs.ts";

export const stateFolder = "/var/lib/aether-bundle";
export const statePath = (root: string, ...names: string[]): string => join(root, stateFolder, ...names);

/** A bundle that was admitted on this host. */
export interface KeptBundle {
  readonly id: string;
  readonly index: RoleIndex;
  /** The plain ones. */
  readonly inputs: Inputs;
}

/** Written only after every component was verified. */
export interface Installed extends KeptBundle {
  readonly format: 1;
  /** The run that wrote this. Its journal is void from then on. */
  readonly run: string;
  /** Unix milliseconds. */
  readonly at: number;
  /** What `rollBack` returns to. */
  readonly previous?: KeptBundle;
}

export async function readInstalled(root: string): Promise<Installed | null> {
  const path = statePath(root, "installed.json");
  const text = await readIfThere(path);
  if (text === null) return null;
  const value = parseJson(text);
  if (isRecord(value) && value["format"] === 1 && isRecord(value["index"])) return value as unknown as Installed;
  const hint = "use the launcher of the installed bundle; if the file is damaged, remove it and install the bundle again";
  throw new LauncherFault("state", `${path} is damaged, or was written by a newer launcher`, hint);
}

export const writeInstalled = (root: string, installed: Installed): Promise<void> =>
  writeDurably(statePath(root, "installed.json"), JSON.stringify(installed));

export interface PastRun extends LauncherResult {
  readonly verb: Verb;
  readonly at: number;
}

const historyRunsMax = 50;

/** The runs that changed the host or tried to, oldest first. */
export async function readHistory(root: string): Promise<readonly PastRun[]> {
  const runs = parseJson((await readIfThere(statePath(root, "history.json"))) ?? "");
  return Array.isArray(runs) ? (runs as PastRun[]) : [];
}

export async function addToHistory(root: string, run: PastRun): Promise<void> {
  const runs = [...(await readHistory(root)), run].slice(-historyRunsMax);
  await writeDurably(statePath(root, "history.json"), JSON.stringify(runs), 0o600);
}

/**
 * Locks the state folder itself, so that locking writes nothing, and returns the release. Node.js has no flock(2): flock(1) locks a
 * descriptor that it shares with this process, and the kernel releases it however this process ends.
 */
export async function lockState(root: string, mode: "shared" | "exclusive"): Promise<() => Promise<void>> {
  const folder = await open(statePath(root), "r").catch(ifMissing(null));
  if (folder === null) return () => Promise.resolve();
  // The wait outlasts the moment for which a dry run holds the lock.
  const words = [`--${mode}`, "--timeout", mode === "shared" ? "0" : "0.5", "3"];
  const [code] = await once(spawn("flock", words, { stdio: ["ignore", "ignore", "ignore", folder.fd] }), "exit").catch(() => []);
  if (code === 0) return () => folder.close();
  await folder.close();
  if (code === 1) throw new LauncherFault("busy", "another run of the launcher is changing this host", "wait until it has ended");
  throw new LauncherFault("preflight", `cannot lock ${stateFolder} with flock`, "install the package util-linux");
}

/** An empty folder for a step, which only root can enter. The run removes it. */
export async function makeScratch(root: string, name: string): Promise<string> {
  const path = statePath(root, "scratch", name);
  await rm(path, { recursive: true, force: true });
  await makeFolder(path, 0o700);
  return path;
}
