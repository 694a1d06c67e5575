/**
 * Runs the programs that read a guest's disk. The guest has written every byte of it, and may take such a program over. So the program has
 * a user of its own as QEMU has, and no network, no environment and limited memory. It gets the disk by a descriptor.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chown, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { lastWords, toolEnvironment } from "../../../../workloads/runtime/tool.ts";
import { asUser, type EngineUser } from "../../../../workloads/runtime/vm/engine-user.ts";
import { Unreadable } from "../../exclusions.ts";
import { withScratchRoom } from "../scratch.ts";

/** The disk's name in a program's arguments. */
export const diskPath = "/proc/self/fd/3";

export interface Call {
  readonly words: readonly string[];
  readonly signal: AbortSignal;
  /** Default: 0. */
  readonly goodCodes?: readonly number[];
  /** For a program that exits with 0 after an error: its error output is a fault, except for the lines that match. */
  readonly harmless?: RegExp;
}

const memoryBytesMax = 2 ** 30;
const textBytesMax = 32 * 2 ** 20;
const errorCharsMax = 4_096;
const notFoundCode = 127;
const packages: Readonly<Record<string, string>> = {
  debugfs: "e2fsprogs",
  e2fsck: "e2fsprogs",
  fls: "sleuthkit",
  icat: "sleuthkit",
  istat: "sleuthkit",
};

export class ConfinedDisk {
  readonly bytes: number;
  readonly #file: string;
  readonly #confinement: readonly string[];

  /** `user` is null for an agent without root. `isolation` are the words that take the network away. */
  static async open(file: string, user: EngineUser | null, isolation: readonly string[]): Promise<ConfinedDisk> {
    if (user === null && process.getuid?.() === 0)
      throw new Error("the agent runs as root and cannot change its user, so it reads no guest's disk");
    if (user !== null) await chown(file, user.uid, user.gid);
    const rights = [...(user === null ? ["setpriv"] : asUser(user)), "--no-new-privs", "--pdeathsig=KILL"];
    const limits = ["prlimit", `--as=${memoryBytesMax}`, "--core=0"];
    return new ConfinedDisk(file, (await stat(file)).size, [...isolation, ...rights, ...limits]);
  }

  private constructor(file: string, bytes: number, confinement: readonly string[]) {
    this.#file = file;
    this.bytes = bytes;
    this.#confinement = confinement;
  }

  /** For a program that writes to the disk. The work's signal also aborts before the node's disk is full. */
  withRoom(signal: AbortSignal, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    return withScratchRoom({ folder: dirname(this.#file) }, signal, work);
  }

  /** The program's output, no faster than the caller takes it. It throws at the end if the program has failed. */
  async *output({ words, signal, goodCodes = [0], harmless }: Call): AsyncGenerator<Buffer> {
    signal.throwIfAborted();
    const [program = ""] = words;
    const child = spawn("sh", ["-c", 'exec "$@" 3<"$0"', this.#file, ...this.#confinement, ...words], {
      cwd: "/",
      env: { PATH: toolEnvironment()["PATH"], LC_ALL: "C", TZ: "UTC" },
      stdio: ["ignore", "pipe", "pipe"],
      signal,
      killSignal: "SIGKILL",
    });
    const closed = once(child, "close") as Promise<[number | null]>;
    closed.catch(() => undefined);
    let errors = "";
    child.stderr.on("data", (chunk: Buffer) => (errors = (errors + chunk.toString()).slice(0, errorCharsMax)));
    try {
      yield* child.stdout as AsyncIterable<Buffer>;
      const [code] = await closed;
      if (code === notFoundCode)
        throw new Unreadable(`the node lacks ${program}; install ${packages[program] ?? "util-linux"} on it`);
      const complaints = errors.split("\n").filter((line) => line !== "" && harmless?.test(line) !== true);
      const hasFailed = code === null || !goodCodes.includes(code) || (harmless !== undefined && complaints.length > 0);
      if (hasFailed)
        throw new Unreadable(`${program} cannot read the disk: ${lastWords(complaints.join(" ")) || "it has crashed"}`);
    } finally {
      child.kill("SIGKILL");
    }
  }

  /** All lines of the output. Their bytes are latin1, as those of paths are. */
  async lines(call: Call): Promise<readonly string[]> {
    let text = "";
    for await (const chunk of this.output(call)) {
      text += chunk.toString("latin1");
      if (text.length > textBytesMax) throw new Unreadable("a folder has too many files to be listed");
    }
    // Each line is copied, because a part of a string keeps the whole in memory.
    return text.split("\n").flatMap((line) => (line === "" ? [] : Buffer.from(line, "latin1").toString("latin1")));
  }
}
