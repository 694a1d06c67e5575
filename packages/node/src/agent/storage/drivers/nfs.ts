/** Volumes as folders on an NFS export that the agent mounts. Only child processes with a time limit wait for the server. */
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { runTool } from "../../workloads/runtime/tool.ts";
import { SharedDriver } from "./shared-folder.ts";

/** Not in the data folder: deleting that must not delete what is on the server. */
const mountsFolder = "/run/aether-nfs";
/** nfs(5). Without `retry=0` mount.nfs tries for two minutes. A cached "no such file" would hide what another node has made. */
const defaultOptions = "hard,retry=0,lookupcache=positive";
const timeoutsMs = { mount: 30_000, answer: 10_000 };

/** The checks in progress, by mount point. All callers share one, so a server that hangs blocks only one process. */
const probes = new Map<string, Promise<void>>();

export class NfsDriver extends SharedDriver {
  readonly #export: string;
  readonly #options: string;
  readonly #point: string;

  constructor(location: string, options?: string) {
    super();
    this.#export = location;
    this.#options = [defaultOptions, options ?? [], "nosuid,nodev"].flat().join(",");
    this.#point = join(mountsFolder, hash("sha256", `${location} ${this.#options}`).slice(0, 16));
  }

  /** It mounts nothing: every node that could run the instance is asked. */
  override probe(): Promise<string | null> {
    if (process.getuid?.() !== 0) return Promise.resolve("NFS volumes need an agent that runs as root");
    return Promise.resolve(existsSync("/sbin/mount.nfs") ? null : "mount.nfs is not installed; Debian has it in nfs-common");
  }

  override async placeOf(id: string): Promise<string> {
    const probe = probes.getOrInsertComputed(this.#point, () => this.#reach().finally(() => probes.delete(this.#point)));
    await probe;
    return join(this.#point, id);
  }

  async #reach(): Promise<void> {
    try {
      if (!(await readFile("/proc/mounts", "utf8")).includes(` ${this.#point} `)) {
        await mkdir(this.#point, { recursive: true });
        // Run mount.nfs directly, not through mount(8), so that the time limit ends the process that waits.
        await runTool("mount.nfs", [this.#export, this.#point, "-o", this.#options], { timeout: timeoutsMs.mount });
      }
      // No cache answers statfs(2).
      await runTool("stat", ["-f", this.#point], { timeout: timeoutsMs.answer });
    } catch (error) {
      throw new Error(`the NFS export ${this.#export} cannot be reached: ${errorText(error)}`, { cause: error });
    }
  }
}
