/** What the computer refuses (a full disk, a folder that may not be written, too many open files), in words and with what to do. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { explainMissingModule } from "@aether/node/internal/base/process/missing-module";
import { errnoOf } from "@aether/system/internal/durable-file";
import { exit, Failure } from "./failure.ts";

const faults: Readonly<Record<string, readonly [words: string, hint: string]>> = {
  EACCES: ["permission denied", "look at its owner and mode, or use the account that it belongs to"],
  EPERM: ["the system does not permit it", "look at its owner and mode, or use the account that it belongs to"],
  EROFS: ["its file system is read-only", "choose another place, or mount it for writing"],
  ENOSPC: ["there is no space left on the disk", "make room there, then run this again"],
  EDQUOT: ["the disk quota is used up", "make room there, then run this again"],
  EFBIG: ["the file would be larger than the system allows", "look at ulimit -f, then run this again"],
  ENOENT: ["no such file or folder", "look at the path; a folder in which nothing can be made is no place for it"],
  ENOTDIR: ["a part of its path is a file", "name another path, or move that file away"],
  EISDIR: ["it is a folder", "name a file"],
  EEXIST: ["something else is there already", "name another path, or move away what is there"],
  ELOOP: ["its links lead in a circle", "name the path without the links"],
  ENAMETOOLONG: ["its name is too long", "choose a shorter path"],
  EMFILE: ["too many files are open", "raise the limit (ulimit -n 4096), then run this again"],
  ENFILE: ["too many files are open on this computer", "end programs that are not needed, then run this again"],
  EAGAIN: ["the system has no process or memory to spare", "look at ulimit -u and at the memory, then run this again"],
  ENOMEM: ["there is no memory left", "end programs that are not needed, then run this again"],
  EIO: ["the disk reports an error", "look at the disk (dmesg), and save what is on it"],
  ENOTSUP: ["the file system does not support it", "choose a place on another file system"],
  EINVAL: ["the file system does not support it", "choose a place on another file system"],
};

/** The words for an error of the file system; those of any other error as they are. */
export const faultText = (error: unknown): string => faults[errnoOf(error) ?? ""]?.[0] ?? errorText(error);

const verbs: Readonly<Record<string, string>> = {
  mkdir: "make the folder",
  mkdtemp: "make a folder",
  scandir: "read the folder",
  opendir: "read the folder",
  open: "open",
  read: "read",
  readlink: "read",
  rename: "write",
  write: "write",
  fsync: "write",
  spawn: "start",
};

/** The Failure for an error that the computer, or how Aether was installed there, is at fault for; null for any other, which is a defect. */
export function machineFault(error: unknown): Failure | null {
  const missing = explainMissingModule(error);
  if (missing !== null) return new Failure(exit.failed, missing.message, missing.hint);
  const code = errnoOf(error);
  const known = code === undefined ? undefined : faults[code];
  if (known === undefined || !(error instanceof Error)) return null;
  const { path, dest, syscall = "" } = error as NodeJS.ErrnoException & { readonly dest?: string };
  const verb = verbs[syscall.split(" ")[0] ?? ""] ?? `use (${syscall})`;
  const what = dest ?? path ?? "a file";
  return new Failure(exit.failed, `cannot ${verb} ${what}: ${known[0]}`, known[1]);
}
