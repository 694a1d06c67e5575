/** The websockets of docs/internals/cluster.md, and their first frames. */
import * as Schema from "effect/Schema";
import { between, Index, listOf, matching, NodeName, text } from "../../kernel/fields.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { patternCharsMax, searchedLinesMax, type LogSelector } from "../logs/search.ts";
import { Name } from "../spec/spec.ts";

const placement = text(200);
/** The member may go by its own rows if it has no leader. */
const stale = Schema.optional(Schema.Boolean);
const Word = matching(/^[^\0]*$/, "text without NUL");
const FileName = matching(/^(?!\.\.$)[^/\0]+$/, "a file's name");
const Cells = between(1, 65_535);

const Cursor = Schema.Struct({ file: text(100), offset: Index });

export const LogsRequest = Schema.Struct({
  t: Schema.Literal("logs"),
  placement,
  lines: Schema.optional(Index),
  from: Schema.optional(Cursor),
  follow: Schema.Boolean,
  stale,
});
export type LogsRequest = typeof LogsRequest.Type;

/**
 * The lines that one node has of the service, workload or application in the path. The answer is `SearchRecord`s. `instance` is a slot or a
 * placement, `lines` counts for all logs together, and `from` resumes a search.
 */
export const LogSearchRequest = Schema.Struct({
  t: Schema.Literal("log-search"),
  node: NodeName,
  isApplication: Schema.optional(Schema.Boolean),
  instance: Schema.optional(placement),
  only: Schema.optional(listOf(placement, 1_000)),
  sinceMs: Schema.optional(Schema.Finite),
  untilMs: Schema.optional(Schema.Finite),
  grep: Schema.optional(Schema.String.check(Schema.isMaxLength(patternCharsMax))),
  ignoresCase: Schema.optional(Schema.Boolean),
  lines: Schema.optional(between(0, searchedLinesMax)),
  from: Schema.optional(Schema.Record(Schema.String, Cursor)),
  follow: Schema.Boolean,
  stale,
});
export type LogSearchRequest = typeof LogSearchRequest.Type;
export type LogSearchOrder = LogSearchRequest & { readonly selector: LogSelector };

const Exec = Schema.Struct({
  t: Schema.Literal("exec"),
  placement,
  command: listOf(Word, 10_000),
  stale,
  terminal: Schema.optionalKey(
    Schema.Struct({ name: matching(/^[\w.+-]{1,64}$/, "a value of TERM"), columns: Cells, rows: Cells }),
  ),
});

/** With `atRest`, `placement` names an instance, and the path lies in one of its volumes. */
const copy = { placement, path: Word, stale, atRest: Schema.optionalKey(Schema.Literal(true)) };

/** The bytes of RFB (RFC 6143) to and from a machine's screen. */
export const ConsoleRequest = Schema.Struct({ t: Schema.Literal("console"), placement, stale });
export type ConsoleRequest = typeof ConsoleRequest.Type;

/** One TCP connection to the declared port of this name. With `dryRun` the member only checks the request: it connects and records nothing. */
export const ForwardRequest = Schema.Struct({
  t: Schema.Literal("forward"),
  placement,
  port: Name,
  stale,
  dryRun: Schema.optionalKey(Schema.Literal(true)),
});
export type ForwardRequest = typeof ForwardRequest.Type;

/** With `atRest`: the archive becomes the whole content of the volume of this name, with its owners. */
const WholeVolume = Schema.Struct({ name: Name, replaces: Schema.Boolean });

/** Where a node fetches a volume's content by ssh. No value can be taken for an option. With `file`, the content is one file of that name. */
const PullSource = Schema.Struct({
  host: matching(/^(?:\w[\w.-]*|\[[\da-fA-F:.]+\])$/, "a host's name or address"),
  port: between(1, 65_535),
  user: matching(/^\w[\w.-]*$/, "a user's name"),
  file: Schema.optionalKey(FileName),
});
export type PullSource = typeof PullSource.Type;

const atRest = Schema.Literal(true);

export const AccessRequest = Schema.Union([
  Exec,
  // The answer is that of volume-files.sh.
  Schema.Struct({ t: Schema.Literal("files"), placement, path: Word, atRest, deletes: Schema.Boolean }),
  // The input is that of pull-volume.sh.
  Schema.Struct({ t: Schema.Literal("pull"), placement, path: Word, atRest, wholeVolume: WholeVolume, source: PullSource }),
  Schema.Struct({ t: Schema.Literal("download"), ...copy }),
  Schema.Struct({
    t: Schema.Literal("upload"),
    ...copy,
    name: FileName,
    wholeVolume: Schema.optionalKey(WholeVolume),
  }),
]);
export type AccessRequest = typeof AccessRequest.Type;

/**
 * The files of a backup. `job` is an open job of the kind `read`, and `path` has escapes. `list` and `list-all` give one `BackupFile` as
 * JSON on each line, and `download` gives a tar archive as a copy does.
 */
export const BackupRequest = Schema.Struct({
  t: Schema.Literal("backup"),
  job: text(140),
  action: Schema.Literals(["list", "list-all", "download"]),
  path: text(4_096),
});
export type BackupRequest = typeof BackupRequest.Type;

export type CopyRequest = Exclude<AccessRequest, { t: "exec" }>;
export type StreamRequest = LogsRequest | LogSearchRequest | AccessRequest | ConsoleRequest | BackupRequest | ForwardRequest;

/** `kind` and `user` are those of the volume's workload. */
export interface VolumeAccess {
  readonly id: string;
  readonly writes: boolean;
  readonly kind: "process" | "container";
  readonly user?: string;
  /** The command runs as root, and may give files to any user. */
  readonly setsOwners?: true;
}

/** What a member sends the agent. With `graceMs`, a command whose client is gone gets the end of its input, and so long before it is killed. */
export type StreamOrder =
  | LogsRequest
  | LogSearchOrder
  | ConsoleRequest
  | BackupRequest
  | ForwardRequest
  | (typeof Exec.Type & { readonly graceMs?: number; readonly volume?: VolumeAccess });

const websocket = { method: "GET", raw: "websocket", params: { name: Schema.String } } as const;

export const accessRoutes = routeGroup("access", "Streams to the instances of workloads.", {
  logs: route({
    ...websocket,
    path: "/v1/workloads/{name}/logs",
    roles: readers,
    tenants: "own",
    summary: "The output of an instance, or a search of a node's logs",
  }),
  exec: route({
    ...websocket,
    path: "/v1/workloads/{name}/exec",
    roles: ["operator"],
    tenants: "own",
    summary: "A command, shell, copy, console or forwarded connection in an instance, or the files of a backup",
  }),
  relay: route({
    ...websocket,
    path: "/v1/peer/streams/{name}",
    roles: ["member"],
    summary: "A stream to an agent of this member",
  }),
});
