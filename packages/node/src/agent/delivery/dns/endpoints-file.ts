/** Keeps what members have broadcast, such as the endpoints, for a restart without a member. Nothing waits for the file, so it may lag. */
import { endpointsFile, type AgentFolder } from "../../folder.ts";
import type { AgentClock, AgentPorts } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Changes } from "./directory.ts";

interface FilePorts extends Pick<AgentPorts, "log"> {
  readonly folder: Pick<AgentFolder, "read" | "save">;
  readonly clock: Pick<AgentClock, "after">;
}

interface Broadcasts {
  readonly things: ReadonlyMap<string, unknown>;
  take(changes: Changes): unknown;
}

/** About 10 KB a second at most, however large the cluster is. */
const pauseMs = { min: 1_000, perEndpoint: 15 };

export class EndpointsFile {
  readonly #ports: FilePorts;
  readonly #directory: Broadcasts;
  readonly #file: string;
  #saving: Promise<void> = Promise.resolve();
  #cancelPause: (() => void) | undefined;
  #isBehind = false;
  #isUrgent = false;
  #isSaving = false;
  #hasFailed = false;
  #isClosed = false;

  constructor(ports: FilePorts, directory: Broadcasts, file = endpointsFile) {
    this.#ports = ports;
    this.#directory = directory;
    this.#file = file;
  }

  /** A damaged file counts as none. */
  async load(): Promise<void> {
    const things = await this.#ports.folder.read<Changes["things"]>(this.#file).catch(() => null);
    if (things !== null) this.#directory.take({ whole: true, things, removed: [] });
  }

  /** The first change is written at once, later ones after a pause. One that `isUrgent` waits only for a write that is under way. */
  changed(isUrgent = false): void {
    this.#isBehind = true;
    this.#isUrgent ||= isUrgent;
    if (isUrgent && !this.#isSaving) this.#endPause();
    if (this.#isSaving || this.#cancelPause !== undefined || this.#isClosed) return;
    this.#isSaving = true;
    this.#saving = this.#save().then(() => this.#pause());
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#saving;
    this.#cancelPause?.();
    if (this.#isBehind) await this.#save();
  }

  #endPause(): void {
    this.#cancelPause?.();
    this.#cancelPause = undefined;
  }

  #pause(): void {
    this.#isSaving = false;
    if (this.#isUrgent) return this.changed();
    this.#cancelPause = this.#ports.clock.after(pauseMs.min + pauseMs.perEndpoint * this.#directory.things.size, () => {
      this.#cancelPause = undefined;
      if (this.#isBehind) this.changed();
    });
  }

  async #save(): Promise<void> {
    this.#isBehind = false;
    this.#isUrgent = false;
    try {
      await this.#ports.folder.save(this.#file, Object.fromEntries(this.#directory.things));
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) this.#ports.log.warn("endpoints-not-saved", { why: reasonOf(error) });
      // It is tried again after the pause: the next change may not come before the restart.
      this.#hasFailed = this.#isBehind = true;
    }
  }
}
