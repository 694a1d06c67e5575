/**
 * Files in a repository that restic has no command for: key files, and the logs of databases. Child processes do the work on a folder,
 * because a mount may hang. Paths are below the repository, and have only letters, digits and `_./-`.
 */
import { randomUUID } from "node:crypto";
import { stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { formatStoreFault } from "@aether/core/internal/storage/job/waits";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { runTool, ToolError, type ToolOptions } from "../../../workloads/runtime/tool.ts";
import type { ResticSetting } from "../restic.ts";
import { prepareSsh } from "../ssh.ts";

export type FilesSetting = Pick<ResticSetting, "repository" | "secret" | "runFolder" | "signal">;

export interface ListedFile {
  readonly name: string;
  readonly bytes: number;
}

export interface RepositoryFiles {
  /** The file appears whole or not at all. Missing folders are made, at most two deep, but only in a repository that is there. */
  put(path: string, localFile: string): Promise<void>;
  /** Empty if the folder is missing. */
  list(folder: string): Promise<readonly ListedFile[]>;
  /** The files keep their names. */
  download(folder: string, files: readonly ListedFile[], localFolder: string): Promise<void>;
  /** A missing file is no fault. */
  remove(folder: string, names: readonly string[]): Promise<void>;
}

const folderScript = embed(import.meta.url, "./folder-files.sh");

/** A transfer gets this long, and more for its bytes at the slowest rate that still counts as one. Tests shorten it. */
export const filesLimits = { answerMs: 60_000, bytesPerMsMin: 50 };
/** A million names. */
const listBytesMax = 256 * 2 ** 20;

/** What a `put` that was cut short leaves beside its file. Its time tells when nobody writes it any more. */
const makeDraftPath = (path: string): string =>
  join(path.startsWith("keys/") ? "" : dirname(path), `draft-${Date.now()}-${randomUUID()}`);
export const draftTimeOf = (name: string): number => Number(/^draft-(\d+)-/.exec(name)?.[1]);

export const sumBytes = (files: readonly ListedFile[]): number => files.reduce((sum, { bytes }) => sum + bytes, 0);

export async function openFiles(setting: FilesSetting): Promise<RepositoryFiles> {
  const { location } = setting.repository;
  if (location.startsWith("s3:")) return (await import("./bucket-files.ts")).openBucketFiles(setting);
  return location.startsWith("/") ? openFolderFiles(setting) : openSftpFiles(setting);
}

function openFolderFiles(setting: FilesSetting): RepositoryFiles {
  const run = (words: readonly string[], bytes: number, names: readonly string[] = []): Promise<string> =>
    runInTime(setting, "sh", ["-c", folderScript, setting.repository.location, ...words], bytes, { input: names.join("\n") });
  return {
    put: async (path, localFile) => void (await run(["put", path, localFile, makeDraftPath(path)], (await stat(localFile)).size)),
    list: async (folder) => parseListing(await run(["list", folder], 0), /^(?<bytes>\d+) (?<name>\S+)$/gm),
    async download(folder, files, localFolder) {
      const names = files.map(({ name }) => name);
      await run(["download", folder, localFolder], sumBytes(files), names);
    },
    remove: async (folder, names) => void (await run(["remove", folder], 0, names)),
  };
}

async function openSftpFiles(setting: FilesSetting): Promise<RepositoryFiles> {
  const { repository, secret, runFolder } = setting;
  const { options, host, folder: top } = await prepareSsh(repository, await secret(repository.sshKey ?? ""), runFolder);
  const words = ["-b", "-", ...options, host.includes(":") ? `[${host}]` : host];
  // sftp stops at a command that fails, unless that begins with a hyphen.
  const run = (commands: readonly string[], bytes: number): Promise<string> =>
    runInTime(setting, "sftp", words, bytes, { input: [`cd "${top}"`, "ls config", ...commands, ""].join("\n") });
  return {
    async put(path, localFile) {
      const draft = makeDraftPath(path);
      const folders = [dirname(dirname(path)), dirname(path)].map((folder) => `-mkdir ${folder}`);
      await run([...folders, `put -f "${localFile}" ${draft}`, `rename ${draft} ${path}`], (await stat(localFile)).size);
    },
    async list(folder) {
      try {
        return parseListing(await run([`cd ${folder}`, "ls -ln"], 0), /^-\S+ +\S+ +\S+ +\S+ +(?<bytes>\d+) .* (?<name>\S+)$/gm);
      } catch (error) {
        if (!(error instanceof ToolError && /No such file/i.test(error.message))) throw error;
      }
      // What is missing may be the repository itself.
      await run([], 0);
      return [];
    },
    async download(folder, files, localFolder) {
      await run([`lcd "${localFolder}"`, ...files.map(({ name }) => `get ${folder}/${name}`)], sumBytes(files));
    },
    async remove(folder, names) {
      await run(
        names.map((name) => `-rm ${folder}/${name}`),
        0,
      );
    },
  };
}

function parseListing(text: string, line: RegExp): readonly ListedFile[] {
  return Array.from(text.matchAll(line), ({ groups }) => ({ name: groups?.["name"] ?? "", bytes: Number(groups?.["bytes"]) }));
}

/** The wait ends by a signal, because a process that hangs on a mount may survive being killed. */
async function runInTime(setting: FilesSetting, program: string, words: readonly string[], bytes: number, options: ToolOptions) {
  const limitMs = Math.round(filesLimits.answerMs + bytes / filesLimits.bytesPerMsMin);
  const deadline = AbortSignal.timeout(limitMs);
  const signal = AbortSignal.any([setting.signal, deadline]);
  try {
    return await runTool(program, words, { ...options, signal, timeout: 0, maxBuffer: listBytesMax });
  } catch (cause) {
    setting.signal.throwIfAborted();
    if (!deadline.aborted) throw cause;
    throw new Error(formatStoreFault(setting.repository.location, `no answer within ${Math.round(limitMs / 1_000)} s`), {
      cause,
    });
  }
}
