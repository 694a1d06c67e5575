/** Refuses an artifact that no node could run, while the user still has the file in hand. */
import { createReadStream } from "node:fs";
import { posix } from "node:path";
import { findCommandFault, isArchive, noCommandFault } from "@aether/core/internal/workloads/spec/archives";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { UnfitArchive } from "@aether/node/internal/agent/workloads/archive/entries";
import { usage, type Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

/** Returns the CPU architectures of the pool's nodes, as Node.js names them; null if they are not known. */
export type Processors = () => Promise<readonly string[] | null>;

interface Program {
  readonly name: string;
  /** Its first bytes, as Latin-1. */
  readonly head: string;
}

const headBytes = 512;
/** The magic numbers of zip, gzip, zstd and tar, in hex. */
const archiveMagic = /^(?:504b0304|1f8b|28b52ffd|.{514}7573746172)/;
/** By e_machine of elf(5): the name, and the processors that run it. */
const machines: Readonly<Record<number, readonly [string, ...string[]]>> = {
  3: ["32-bit x86", "ia32", "x64"],
  21: ["ppc64", "ppc64"],
  22: ["s390x", "s390x"],
  40: ["32-bit ARM", "arm", "arm64"],
  62: ["x64", "x64"],
  183: ["arm64", "arm64"],
  243: ["riscv64", "riscv64"],
};

const refusal = (message: string, hint: string): Failure => usage(printable(message), printable(hint));

const asRefusal = ({ message, hint }: ReturnType<typeof noCommandFault>): Failure => refusal(message, hint);

/** For a stored artifact, of which only the name can be checked. */
export function expectCommand(template: Template, unpack: boolean | undefined): void {
  const fault = findCommandFault(template, unpack);
  if (fault !== undefined) throw asRefusal(fault);
}

/** `file` has the content of the template's artifact. */
export async function expectRunnable(template: Template, file: string, processors: Processors): Promise<void> {
  const name = template.artifact?.name ?? "";
  const path = programPath(template);
  // Without a command the artifact itself is started, unless it is a jar.
  const isStartedItself = template.command.length === 0 ? !/\.jar$/i.test(name) : path === name;
  if (template.unpack === true) {
    const program = await programInArchive(template, file, path);
    if (program !== undefined) await expectProgram(program, processors);
  } else if (isStartedItself) {
    const head = await readHead(createReadStream(file, { end: headBytes - 1 }));
    if (!archiveMagic.test(Buffer.from(head, "latin1").toString("hex"))) return expectProgram({ name, head }, processors);
    if (isArchive(name)) throw asRefusal(noCommandFault(name));
    throw refusal(
      `${name} is an archive or a compressed file, and no program`,
      "write a command that uses it; to have it unpacked first, add unpack = true",
    );
  }
}

/** The file of the working folder that the command starts, where that is plain to see. */
function programPath({ command }: Template): string | undefined {
  const isScript = command[0] === "/bin/sh" && command[1] === "-c";
  const word = isScript ? /^\s*(?:exec\s+)?([\w./-]+)(?:\s|$)/.exec(command[2] ?? "")?.[1] : command[0];
  const path = word?.replace("${instance:folder}/", "./") ?? "";
  // Only a relative path with a slash counts: a bare word is looked up in PATH.
  return /^[^/$][^$]*\/|^\.\//.test(path) && !path.includes("..") ? posix.normalize(path) : undefined;
}

/** The file that the command gives to an interpreter first, as in `node server.js`. */
function scriptPath({ command }: Template): string | undefined {
  const text = command[0] === "/bin/sh" && command[1] === "-c" ? (command[2] ?? "") : command.slice(0, 2).join(" ");
  const word = /^\s*(?:exec\s+)?(?:node|python[\d.]*|ruby|perl|php|sh|bash) +((?:\.\/)?\w[\w./-]*)(?:\s|$)/.exec(text)?.[1];
  return word === undefined ? undefined : posix.normalize(word);
}

/**
 * Finds the program that the command starts in the archive, and refuses if it is missing or not executable. Undefined if there is nothing
 * to check. It reads all entries, so that an archive which the node would refuse is refused here.
 */
async function programInArchive(template: Template, file: string, program: string | undefined): Promise<Program | undefined> {
  const path = program ?? scriptPath(template);
  const { readArchive } = await import("@aether/node/internal/agent/workloads/archive/read");
  const name = template.artifact?.name ?? "";
  const leadsToIt = (other: string): boolean => `${path}/`.startsWith(`${other}/`);
  // `head`, `mode`: of the file at `path`. `isLinked`: a link lies on the way to it. `isThere`: an interpreter would find something.
  // `deeper`: an entry of the same name in a deeper folder.
  const seen: { head?: string; mode?: number; isLinked?: true; isThere?: true; deeper?: string } = {};
  await readArchive(file, async (entry) => {
    if (entry.path.endsWith(`/${path}`)) seen.deeper ??= entry.path;
    // An interpreter also takes a folder, and Node adds the ending.
    if (`${entry.path}/`.startsWith(`${path}/`) || entry.path.startsWith(`${path}.`)) seen.isThere = true;
    if (entry.type !== "file" && entry.type !== "folder" && leadsToIt(entry.path)) seen.isLinked = true;
    if (entry.type === "file" && entry.path === path)
      Object.assign(seen, { mode: entry.mode, head: await readHead(await entry.content()) });
  }).catch((error: unknown) => {
    if (!(error instanceof UnfitArchive)) throw error;
    throw refusal(
      `cannot unpack ${name}: it ${error.message}`,
      "pack it again, or write unpack = false and unpack it in the command",
    );
  });
  const isMadeLater =
    template.init !== undefined || [...template.files, ...template.volumes].some((each) => leadsToIt(each.path));
  if (path === undefined || isMadeLater || seen.isLinked) return undefined;
  // For an interpreter's script, the only refusal is that it is not at `path` but in a deeper folder.
  if (program === undefined && (seen.isThere || seen.deeper === undefined)) return undefined;
  if (seen.head === undefined)
    throw refusal(
      `the command starts ${path}, which the artifact does not have`,
      seen.deeper === undefined
        ? "write a path inside it; of a folder, also check .aetherignore"
        : `did you mean ${seen.deeper}?`,
    );
  if (((seen.mode ?? 0) & 0o100) === 0)
    throw refusal(
      `${path} in the artifact is not executable`,
      `run chmod +x on it, or name its interpreter: command = ["sh", "${path}"]`,
    );
  return { name: path, head: seen.head };
}

async function expectProgram({ name, head }: Program, processors: Processors): Promise<void> {
  // The CR ends the interpreter's name, or a shell takes it as part of each line. Perl takes one after its options.
  if (/^#!\s*(?:\S+|\S*\/env +\S+|\S*sh [^\n]*)\r\n/.test(head))
    throw refusal(
      `${name} has Windows line ends (CRLF), so Linux finds no interpreter for it`,
      `convert it to LF, for example: dos2unix ${name}`,
    );
  const bytes = Buffer.from(head.padEnd(20), "latin1");
  // Magic numbers of Mach-O (thin or universal) and of PE. "MZqFpD" is an Actually Portable Executable, which runs on Linux too.
  const isForMac = /^(?:c[ef]faedfe|cafebabe0000000)/.test(bytes.toString("hex", 0, 8));
  const system = isForMac ? "macOS" : /^MZ(?!qFpD)[^]*\0/.test(head) && "Windows";
  if (system !== false)
    throw refusal(`${name} is a program for ${system}, and nodes run Linux`, "build it for Linux, for example with GOOS=linux");
  if (!head.startsWith("\u007FELF")) return;
  // Byte 5 of an ELF header gives the byte order (2 is big-endian), and bytes 18 and 19 are e_machine.
  const [built, ...runners] = machines[bytes[5] === 2 ? bytes.readUInt16BE(18) : bytes.readUInt16LE(18)] ?? [];
  const present = built === undefined ? null : await processors();
  if (present !== null && !present.some((each) => runners.includes(each)))
    throw refusal(
      `${name} is built for ${built}, and the nodes of its pool have ${present.join(" and ")}`,
      `build it for ${present[0]}, or name another pool`,
    );
}

/** The first `headBytes`. It drains the stream, because leaving the loop early would destroy the whole tar stream. */
async function readHead(chunks: AsyncIterable<Buffer>): Promise<string> {
  let head = "";
  for await (const chunk of chunks) head += chunk.toString("latin1", 0, headBytes - head.length);
  return head;
}
