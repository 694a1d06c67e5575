/** All that is particular to one kind of database. An engine runs the database's own programs, and speaks no protocol itself. */
import type { Readable } from "node:stream";
import type { Database, ReplayTarget, Span } from "@aether/core/internal/storage/database/kinds";
import type { Execution } from "../../workloads/runtime/runtime.ts";
import type { StandbyEngine } from "./standby-engine.ts";

export interface Engine {
  /** A folder directly below the data folder. While no file in it is written, the log gains nothing, and `readLog` is seldom called. */
  readonly logFolder?: string;
  /** Whether this is its data folder, and of which version. `folder` is a path on the node. */
  recognise(folder: string): Promise<Omit<Database, "path"> | null>;
  /**
   * Why its own programs cannot copy this server, with the remedy, or null. It rejects while the server does not answer, and with `NoLogin`
   * for an obstacle that leaves the log's files of use.
   */
  findObstacle(server: Server): Promise<string | null>;
  /** Why the log cannot be copied although base backups can be made, with the remedy, or null. */
  findLogObstacle?(server: Server): Promise<string | null>;
  /** Makes a base backup without a pause. The backup holds all of the log that it needs to start. */
  backUp(server: Server, target: BackupTarget): Promise<void>;
  /**
   * What the log has gained since `cursor`, which an earlier call has returned, perhaps on another node or before a restore. The server keeps
   * its log from then on until `releaseLog`, but at most `retainedBytesMax` of it.
   */
  readLog(server: Server, cursor: string | null, retainedBytesMax: number): Promise<LogChanges>;
  /**
   * For a log that does not date all of its commits. It is called each second, so it starts no program. `folder` is a path on the node, and
   * `cursor` the last one that was stored. Null: the log is not there.
   */
  readonly markLog?: (folder: string, cursor: string) => Promise<LogMark | null>;
  /**
   * `readLog` from the log's files alone, for a server that refuses the login, or is down and may never start again. `folder` is a path on
   * the node. Null unless they continue `cursor`.
   */
  readonly readLogFiles?: (folder: string, cursor: string) => Promise<LogRest | null>;
  /** The repository has the log up to `cursor`. */
  releaseLog(server: Server, cursor: string): Promise<void>;
  /** For a server that keeps its log from its start, also if `readLog` is never called. It follows each round, however that has ended. */
  readonly boundLog?: (server: Server, retainedBytesMax: number) => Promise<void>;
  /** Nobody copies the log any more, so the server keeps none for that. */
  stopKeepingLog(server: Server): Promise<void>;
  /** The instance has ended by itself. If what keeps the log may have kept its server from starting, that goes. `folder` is a path on the node. */
  unblockStart?(folder: string): Promise<void>;
  /** The data is for a copy of its application, so its server must take nothing from the original's peers, and write into no archive. */
  detachCopy?(folder: string, version: string): Promise<void>;
  /** Resolves with why the server has refused, or null. It rejects if that is not known. The password reaches no command line and no log. */
  setPassword(server: Server, users: readonly string[], password: string): Promise<string | null>;
  /**
   * Turns a downloaded base backup into data that the service can start on. With `log` it first replays that. `forkedAt` is the moment that
   * the data will have, if it comes from the log that goes on in this volume.
   */
  prepare(stage: Stage, log: FetchedLog | null, forkedAt?: number): Promise<void>;
  readonly drill?: {
    /** Ends with 0 if the stage has the server's program. */
    startProbe(stage: Stage): Promise<Execution>;
    /** Starts the server on prepared data, and reads all tables. It rejects with what is damaged. */
    check(stage: Stage): Promise<void>;
  };
  /** Absent: this kind of database has no standby. */
  readonly standby?: StandbyEngine;
}

/** The files of the log, with holes where no piece has a range. An engine may change them. */
export interface FetchedLog {
  /** As the programs see it. */
  readonly folder: string;
  /** The same folder, as the agent may open it. */
  readonly onNode: string;
  readonly target: ReplayTarget;
  /** The time of the newest piece. */
  readonly copiedAt: number;
  /** Oldest first. */
  readonly marks: readonly LogMark[];
  /** The replay takes transactions that have begun in this span, although they may have committed after the target. */
  readonly reportUndated: (began: Span) => void;
}

/** All of the log up to `end` was written by `writtenAt`, and nothing after it before `seenAt`. */
export interface LogMark {
  /** A cursor, or as much of one as names a position. */
  readonly end: string;
  readonly writtenAt: number;
  readonly seenAt: number;
}

/** The programs of a database's image or host, and data that they can reach. */
export interface Workplace {
  readonly database: Database;
  /** The data folder, as the agent may open it and as the programs see it. */
  readonly folder: { readonly onNode: string; readonly inside: string };
  /** The service's variables, with the values of secrets. They go into no command line, log or error. */
  readonly environment: Readonly<Record<string, string>>;
  /** The service's command, whose options may be needed to reach the server or to open the data. */
  readonly command: readonly string[];
  /** The programs run as the owner of the data folder. */
  readonly exec: (command: readonly string[]) => Promise<Execution>;
  readonly signal: AbortSignal;
}

/** A running instance. Its programs reach the server by the local socket. */
export type Server = Workplace;

/** Data that no instance has yet. Its programs run beside the instance, without a network. */
export interface Stage extends Workplace {
  /** Of all its programs together. Absent: they have none. */
  readonly memoryLimitBytes?: number | undefined;
  readonly reportStep: (step: string) => void;
}

/** A range of one of the log's files. The files only grow, so a range that was read once never changes. */
export interface LogRange {
  /** A plain file name, which the file also has in the folder that `prepare` gets. */
  readonly name: string;
  /** Where the agent reads it. */
  readonly path: string;
  readonly from: number;
  readonly to: number;
}

export interface LogChanges {
  /**
   * `continues`: the ranges follow the cursor. `forks`: the data has left the cursor's history at `forkedAt`, by a restore or a promotion,
   * and no log is missing. `begins`: nothing connects the ranges with the cursor, so only a new base backup makes them useful.
   */
  readonly link: { readonly kind: "continues" | "begins" } | { readonly kind: "forks"; readonly forkedAt: number };
  /** In the order of the log. Empty if nothing was written. */
  readonly ranges: readonly LogRange[];
  readonly cursor: string;
  /** Each transaction that was acknowledged up to this time lies before `cursor`. */
  readonly at: number;
}

export interface LogRest extends LogChanges {
  /** The place of the damage at which the ranges end. `at` is then the time of the last commit before that, or 0 if there is none. */
  readonly damagedAt?: string;
}

/** An engine calls one of the two `store` functions, once. */
export interface BackupTarget {
  /**
   * Reads the live files of the volume, without those that `excluded` names below the data folder. `finish` then ends the backup, and
   * writes into `folder` the files that are to be laid over the data folder. Until then `keepUp` is called every few seconds, to write some early.
   */
  storeLiveFiles(
    excluded: readonly string[],
    finish: (folder: string) => Promise<void>,
    keepUp?: (folder: string) => Promise<void>,
  ): Promise<void>;
  /** Stores one stream, which `prepare` finds in the data folder under that name. It is discarded unless `exited` resolves with 0. */
  storeStream(name: string, stream: Readable, exited: Promise<number>): Promise<void>;
}
