/**
 * Files in a repository that restic has no command for: key files, markers of volumes, and the logs of databases. Child processes do the
 * work on a folder, because a mount may hang. Paths are below the repository, and have only letters, digits and `_./-`.
 */
import { randomUUID } from "node:crypto";
import { stat } from "node:fs/promises";
import { dirname, join, normalize } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { runTool, tolerateIf, ToolError, type ToolOptions } from "../../../workloads/runtime/tool.ts";
import type { ResticSetting } from "../restic.ts";
import { prepareSsh } from "../ssh.ts";
import { explainSilentStore, JobFault } from "../job-fault.ts";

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
  /** The names of the folders at the location, and perhaps of files. It need not be a repository. Empty if it is missing. */
  listFolders(): Promise<readonly string[]>;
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
  function operate(words: readonly string[], bytes = 0, names: readonly string[] = []): Promise<string> {
    const all = ["-c", folderScript, setting.repository.location, ...words];
    return inTime(setting, bytes, (options) => runTool("sh", all, { ...options, input: names.join("\n") }));
  }
  return {
    async put(path, localFile) {
      await operate(["put", path, localFile, makeDraftPath(path)], (await stat(localFile)).size);
    },
    list: async (folder) => parseListing(await operate(["list", folder]), /^(?<bytes>\d+) (?<name>\S+)$/gm),
    listFolders: async () => (await operate(["folders"])).split("\n"),
    async download(folder, files, localFolder) {
      const names = files.map(({ name }) => name);
      await operate(["download", folder, localFolder], sumBytes(files), names);
    },
    remove: async (folder, names) => void (await operate(["remove", folder], 0, names)),
  };
}

async function openSftpFiles(setting: FilesSetting): Promise<RepositoryFiles> {
  const { repository, secret, runFolder } = setting;
  const { sftpWords, folder: top } = await prepareSsh(repository, await secret(repository.sshKey ?? ""), runFolder);
  /** sftp stops at a command that fails, unless that begins with a hyphen. On SIGTERM it ends its ssh too. */
  function sendAtTop(commands: readonly string[], bytes = 0): Promise<string> {
    const input = [`cd "${top}"`, ...commands, ""].join("\n");
    return inTime(setting, bytes, (options) => runTool("sftp", sftpWords, { ...options, input, killSignal: "SIGTERM" }));
  }
  const send = (commands: readonly string[], bytes = 0): Promise<string> => sendAtTop(["ls config", ...commands], bytes);
  async function isMissing(folder: string): Promise<boolean> {
    const siblings = (await send([`-ls -1 ${dirname(folder)}`])).split("\n");
    return !siblings.some((path) => normalize(path) === folder);
  }
  return {
    async put(path, localFile) {
      const draft = makeDraftPath(path);
      const folders = [dirname(dirname(path)), dirname(path)].map((folder) => `-mkdir ${folder}`);
      await send([...folders, `put -f "${localFile}" ${draft}`, `rename ${draft} ${path}`], (await stat(localFile)).size);
    },
    async list(folder) {
      const text = await send([`cd ${folder}`, "ls -ln"]).catch(tolerateIf(() => isMissing(folder)));
      return parseListing(text ?? "", /^-\S+ +\S+ +\S+ +\S+ +(?<bytes>\d+) .* (?<name>\S+)$/gm);
    },
    async listFolders() {
      try {
        return (await sendAtTop(["ls -1"])).split("\n");
      } catch (error) {
        // sftp has one exit status for all faults, but words the server's code for a missing file itself.
        if (error instanceof ToolError && error.message.includes("No such file or directory")) return [];
        throw error;
      }
    },
    async download(folder, files, localFolder) {
      await send([`lcd "${localFolder}"`, ...files.map(({ name }) => `get ${folder}/${name}`)], sumBytes(files));
    },
    remove: async (folder, names) => void (await send(names.map((name) => `-rm ${folder}/${name}`))),
  };
}

function parseListing(text: string, line: RegExp): readonly ListedFile[] {
  return Array.from(text.matchAll(line), ({ groups }) => ({ name: groups?.["name"] ?? "", bytes: Number(groups?.["bytes"]) }));
}

/** The wait ends by a signal, because a process that hangs on a mount may survive being killed. */
async function inTime(
  setting: FilesSetting,
  bytes: number,
  transfer: (options: ToolOptions) => Promise<string>,
): Promise<string> {
  const limitMs = Math.round(filesLimits.answerMs + bytes / filesLimits.bytesPerMsMin);
  const deadline = AbortSignal.timeout(limitMs);
  const signal = AbortSignal.any([setting.signal, deadline]);
  try {
    return await transfer({ signal, timeout: 0, maxBuffer: listBytesMax });
  } catch (cause) {
    setting.signal.throwIfAborted();
    if (!deadline.aborted) throw cause;
    const reason = `no answer within ${Math.round(limitMs / 1_000)} s`;
    throw new JobFault(explainSilentStore(setting.repository.location, reason), { cause });
  }
}
