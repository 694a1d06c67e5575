/** What a kind of database needs for a synchronous standby. standby/ decides when each step is taken. */
import type { Server, Workplace } from "./engine.ts";
import type { OpenStage } from "./stage.ts";

/**
 * `folder` is a data folder on the node. What takes only that must need no connection to the server: while commits wait, their clients
 * use up all connections.
 */
export interface StandbyEngine<Description = unknown> {
  /** Undefined while no server has the folder. After a crash it tells of a server that is gone. */
  readRun(folder: string): Promise<ServerRun | undefined>;
  /** Lets commits wait for this standby, or for none, from the server's next start or SIGHUP. It resolves with whether that is a change. */
  setAwaited(folder: string, standbyId: string | null): Promise<boolean>;
  /** Whether a server with this command would ignore `setAwaited`. */
  overridesWaiting(command: readonly string[]): boolean;

  /** The server keeps its log for a new standby from now on. */
  keepLog(server: Server): Promise<void>;
  stopKeepingLog(server: Server): Promise<void>;
  /** Unless the user has set a bound, the server keeps at most `retainedBytesMax` of its log from then on. */
  inspect(server: Server, standbyId: string, retainedBytesMax: number): Promise<Inspection<Description>>;
  /** Whether all commits wait for the standby, and it has flushed all that came before. */
  confirm(server: Server, standbyId: string): Promise<boolean>;
  /** Of either server: writes out what its shutdown would have to write. */
  flush(server: Server): Promise<void>;

  /** Whether a former primary's data has nothing that this primary lacks, not even what was never acknowledged. */
  canFollow(folder: string, primary: Description): Promise<boolean>;
  /** Fills the empty data folder with a copy. */
  seed(site: StandbySite, primary: Description, onPercent: (percent: number) => void): Promise<void>;
  /** Makes a standby's data of a copy, or of data that `canFollow`. */
  adopt(folder: string, primary: Description): Promise<void>;
  /** Data that `adopt` has made a standby's starts as a primary's. Other data stays as it is. */
  disown(folder: string): Promise<void>;
  /** The name of the socket at which a standby looks for its primary. */
  readonly socketName: string;
  /** Without a description it only replays what it has. */
  start(site: StandbySite, primary: Description | undefined): Promise<RunningStandby<Description>>;
  /** Whether a promotion has run to its end. */
  isPromoted(folder: string): Promise<boolean>;
}

export interface ServerRun {
  /** As the server counts it. */
  readonly pid: number;
  /** Differs for each start. */
  readonly id: string;
  readonly phase: "starting" | "ready" | "stopping";
  /** As the server sees it. "" if it has none. */
  readonly socket: string;
}

export interface Inspection<Description> {
  /** Why no standby can protect this server's commits, with the remedy. */
  readonly obstacle: string | null;
  /** The server no longer has the log that the standby needs. */
  readonly hasLostLog: boolean;
  readonly isCaughtUp: boolean;
  readonly isAwaited: boolean;
  /** All that the standby needs to know of its primary, as JSON. It holds a password. */
  readonly description: Description;
}

export interface StandbySite extends OpenStage {
  readonly standbyId: string;
  /** A private folder in memory, with the socket that leads to the primary. */
  readonly link: Workplace["folder"];
}

export interface RunningStandby<Description> {
  /** Resolves with why it has ended. */
  readonly ended: Promise<string>;
  /** Takes over what the log does not carry. It resolves with whether the standby must start again. */
  update(primary: Description): Promise<boolean>;
  /** Replays all that it has received, begins a history of its own, and shuts down. */
  promote(): Promise<void>;
}
