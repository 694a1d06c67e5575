/** What the rest of an agent may ask about the node's databases, and what they need of the node. */
import type { NodeWorkOptions } from "../../node-work-options.ts";
import type { OpenBeside } from "../../workloads/runtime/beside.ts";
import type { Launcher } from "../../workloads/runtime/launcher.ts";
import type { ExecRequest, Execution, Task } from "../../workloads/runtime/runtime.ts";
import type { Engine, Server } from "./engine.ts";

/** A database whose server answers. */
export interface RunningDatabase {
  readonly engine: Engine;
  readonly server: Server;
  /** The instance in which the server runs. */
  readonly task: Task;
  /** What `engine.findObstacle` has just said. */
  readonly obstacle: string | null;
}

/** Only the flush for a base backup may begin a log that nothing connects with the repository's, because only that backup makes it useful. */
export type FlushPurpose = "base-backup" | "restore" | "stop";

export interface Databases {
  /**
   * Looks into the volume now, and runs `work` with its database, or with null if no server answers there. The server's `folder.onNode` leads
   * through a descriptor that was opened past no link, and is valid until `work` ends. It needs neither a policy nor a member.
   */
  withServer<T>(volume: string, signal: AbortSignal, work: (found: RunningDatabase | null) => Promise<T>): Promise<T>;
  /**
   * Copies all that the database has logged up to now, and resolves with the name of the newest piece in the repository. Null: the log is not
   * copied. It rejects if the copy fails.
   */
  flush(volume: string, purpose: FlushPurpose, signal: AbortSignal): Promise<string | null>;
}

export interface DatabasePorts extends Pick<NodeWorkOptions, "node" | "folder" | "key" | "fetchSecrets" | "log" | "onChange"> {
  readonly tasks: () => readonly Task[];
  readonly openBeside: OpenBeside;
  readonly launcher: Pick<Launcher, "runs">;
  readonly exec: (task: string, request: ExecRequest) => Promise<Execution>;
  readonly environmentOf: (task: Task) => Promise<Readonly<Record<string, string>>>;
}

/** A task that may write to a folder volume. `name` is the volume's in the task, and `top` its folder on the node. */
export interface Mount {
  readonly task: Task;
  readonly name: string;
  readonly top: string;
}
