/**
 * The server's side of one /v1/stream connection: many commands and reads in flight, with their answers sent together. This is the hot path
 * of every busy client and of followers that forward, so it is plain TypeScript: no Promise and no timer per command.
 * A message is an array of frames `[seq, body, request id, actor]`, and each answer repeats its `seq`.
 */
import { frameKinds, streamInFlightMax, type HelloFrame, type ServerFrame } from "@aether/core/internal/api/stream-frames";
import { hasPrivateRows } from "@aether/core/internal/api/viewer-filter";
import { reject, type Command, type Rejection } from "@aether/core/internal/kernel/command";
import { isClusterItself, roles, type Identity, type RequestId, type Role } from "@aether/core/internal/kernel/event";
import { mayReadValues } from "@aether/core/internal/kernel/private-fields";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { withoutQuotedValues } from "@aether/core/internal/old-data/quoted-values";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import { Broken } from "@aether/raft/internal/errors";
import { readTurns } from "@aether/store/internal/turns";
import type { Answer, EventStore, Submission } from "@aether/store/internal/types";
import { Packr } from "msgpackr";
import { byName } from "@aether/core/internal/kernel/world";
import { CallerTurns, type Caller } from "./caller-turns.ts";
import type { Gateway } from "./gateway.ts";

/** Largest message taken from a client, bytes. */
export const streamMessageBytesMax = 4 * 1024 * 1024;
/** Answers a client has not read yet: above this, no more is read from it until it has caught up … */
const pauseAboveBytes = 1024 * 1024;
const resumeBelowBytes = 256 * 1024;
/** … and above this (many large reads at once) it is disconnected. */
const dropAboveBytes = 64 * 1024 * 1024;
/** About so many bytes of rows are answered at once; further reads wait for a later turn of the event loop. */
const readBytesMax = 512 * 1024;
const closedState = 3;
const readDeadlineMs = 5_000;
const limits = { inFlight: streamInFlightMax, messageBytes: streamMessageBytesMax };

/** What the session needs of a websocket. */
export interface StreamSocket {
  readonly bufferedAmount: number;
  readonly readyState?: number;
  send(data: Uint8Array, sent: (error?: Error | null) => void): void;
  pause(): void;
  resume(): void;
  close(code: number, reason: string): void;
}

export interface StreamDeps {
  /** Why an actor's access has been revoked, or null. The member that forwards the actor's command may not know of it yet. */
  readonly checkAccess?: (actor: Identity) => Rejection | null;
  readonly node: string;
  readonly store: EventStore;
  readonly gateway: Gateway;
  readonly registry: Registry;
  /** Address of the member that leads, for clients that would rather talk to it directly. */
  readonly leader: () => { readonly node: string; readonly address: string } | null;
  /** A frame that this caller may not send. */
  readonly onDenied: (what: string, caller: Identity) => void;
  /** The parser or the rule of a command has thrown. */
  readonly onFailed?: (command: string, error: unknown) => void;
}

export interface StreamSession {
  /** One binary message: a msgpackr array of frames. */
  onMessage(data: Uint8Array): void;
  readonly inFlight: number;
}

type AnswerFrame = ServerFrame | HelloFrame;
/** With "auto", an integer beyond 2^53 stays a bigint, and is refused instead of rounded. */
const codec = new Packr({ useRecords: false, int64AsType: "auto" });

/** Greets the client and serves its frames as `caller` until the socket closes. */
export function openStreamSession(socket: StreamSocket, caller: Identity, d: StreamDeps): StreamSession {
  let inFlight = 0;
  let paused = false;
  let out: AnswerFrame[] = [];

  const resumeIfDrained = (): void => {
    if (paused && socket.bufferedAmount < resumeBelowBytes) {
      paused = false;
      socket.resume();
    }
  };
  const flush = (): void => {
    if (out.length === 0) return;
    const bytes = Uint8Array.from(codec.pack(out));
    out = [];
    socket.send(bytes, resumeIfDrained);
    if (socket.bufferedAmount > dropAboveBytes) return socket.close(1013, "the client does not read its answers");
    if (!paused && socket.bufferedAmount > pauseAboveBytes) {
      paused = true;
      socket.pause();
    }
  };
  const send = (frame: AnswerFrame): void => {
    if (out.length === 0) queueMicrotask(flush);
    out.push(frame);
  };
  const refuse = (seq: number, r: Rejection): void => send([seq, frameKinds.refused, r.reason, r.message, r.hint]);
  const settled: Settled = (seq, a, isCallersLast) => {
    inFlight--;
    if (!a.ok) return refuse(seq, a.rejection);
    const frame = [seq, frameKinds.done, a.index, a.version, a.changed, a.replayed] as const;
    send(a.answer === undefined ? frame : [...frame, a.answer]);
    // A caller's last answer leaves before the store tells views and controllers of the change, which takes long after a burst.
    // A follower's stream has many callers, and is never idle while one of them is busy.
    if (isCallersLast) flush();
  };
  const submitInTurn = commandSubmitter(socket, caller, d, settled);
  const answerReads = readAnswerer(d.store, caller, (frame) => {
    inFlight--;
    send(frame);
  });

  send(["hello", { node: d.node, leader: d.leader(), limits }]);
  return {
    get inFlight() {
      return inFlight;
    },
    onMessage: (data) => {
      const frames = parseMessage(data);
      if (frames === null) return socket.close(1007, "not a msgpackr array of frames [seq, body, request]");
      // Frames beyond the limit are taken out of `frames` and refused.
      for (const { seq } of frames.splice(streamInFlightMax - inFlight)) refuse(seq, tooMany());
      inFlight += frames.length;
      submitInTurn(frames.filter(({ body }) => body.type !== "get"));
      const reads = frames.filter(({ body }) => body.type === "get");
      // All reads of a message share one barrier.
      if (reads.length > 0) void d.gateway.barrier(readDeadlineMs).then((at) => answerReads(reads, at));
    },
  };
}

interface ParsedFrame {
  readonly seq: number;
  readonly body: Command;
  readonly request: unknown;
  readonly actor: unknown;
}

/** `isCallersLast`: the command's caller has no other unanswered command on this stream. */
type Settled = (seq: number, answer: Answer, isCallersLast: boolean) => void;

/** A command is parsed only when its turn has come, because parsing is much of its cost. */
function commandSubmitter(socket: StreamSocket, caller: Identity, d: StreamDeps, settled: Settled) {
  const turns = d.gateway.turns ?? new CallerTurns(systemClock, () => ({ state: "leader", term: 0, leader: 0 }));
  const direct: Caller = { key: `streams of ${clientOf(caller)}`, usesReserve: isClusterItself(caller) };
  /** All that a follower forwards for itself and its agents is one caller, so that it keeps its order. */
  const callerOf = (frame: ParsedFrame): Caller => {
    const actor = caller.role === "member" ? parseActor(frame.actor) : null;
    if (actor === null || isClusterItself(actor)) return direct;
    return { key: `${clientOf(actor)} through ${caller.name}`, usesReserve: false };
  };
  const submit = (frame: ParsedFrame, done: (answer: Answer) => void): void => {
    // The client may have gone on at another member, and this command would undo its later ones.
    const submission = socket.readyState === closedState ? connectionClosed : toSubmission(frame, caller, d);
    if (!("rejected" in submission)) return d.gateway.submit(submission, done);
    if (submission.reason === "forbidden") d.onDenied(`stream: ${submission.message}`, caller);
    done({ ok: false, rejection: submission, leader: 0 });
  };
  /** By the caller's key. */
  const unanswered = new Map<string, number>();
  const count = ({ key }: Caller, change: number): number => {
    const total = (unanswered.get(key) ?? 0) + change;
    if (total === 0) unanswered.delete(key);
    else unanswered.set(key, total);
    return total;
  };
  const enqueue = (frame: ParsedFrame, from: Caller): void =>
    turns.add(from, (release) => {
      const done = (answer: Answer): void => {
        release();
        const remaining = count(from, -1);
        settled(frame.seq, answer, remaining === 0);
      };
      try {
        submit(frame, done);
      } catch (error) {
        if (error instanceof Broken) {
          release();
          throw error;
        }
        d.onFailed?.(frame.body.type, error);
        done({ ok: false, rejection: ruleFailed(frame.body, d.node), leader: 0 });
      }
    });
  return (frames: readonly ParsedFrame[]): void => {
    const commands = frames.map((frame) => ({ frame, from: callerOf(frame) }));
    // All are counted first, so that commands which are answered at once still share one message.
    for (const { from } of commands) count(from, 1);
    for (const { frame, from } of commands) enqueue(frame, from);
  };
}

/** Clients and followers know this reason, and do not send the command again. */
const ruleFailed = ({ type }: Command, node: string): Rejection =>
  reject("conflict", `${type} failed inside member ${node}`, `see why: aether node logs ${node}`);

const connectionClosed = reject("deadline", "the connection closed before the command had its turn", "");

/** Answers one connection's reads once their barrier is settled. */
function readAnswerer(store: EventStore, caller: Identity, send: (frame: ServerFrame) => void) {
  let bytes = 0;
  return async (reads: readonly ParsedFrame[], at: number | Rejection): Promise<void> => {
    if (typeof at !== "number") {
      for (const { seq } of reads) send([seq, frameKinds.refused, at.reason, at.message, at.hint]);
      return;
    }
    for (const { seq, body } of reads) {
      if (bytes > readBytesMax) {
        await readTurns.next();
        bytes = 0;
      }
      const noun = String(body["noun"]);
      if (!mayReadValues(caller) && hasPrivateRows(noun)) {
        const message = `the rows of ${noun} may hold values that viewers do not see`;
        send([seq, frameKinds.refused, "forbidden", message, "use its HTTP route, which hides them; see /openapi.json"]);
        continue;
      }
      const stored = store.world.get(byName(noun), body.id);
      bytes += roughBytes(stored?.row);
      send([seq, frameKinds.found, (mayReadValues(caller) ? stored : withoutQuotedValues(stored)) ?? null, at]);
    }
  };
}

/** Estimates a value's size from the lengths of its strings, without encoding them. */
function roughBytes(value: unknown): number {
  if (typeof value === "string") return 8 + value.length;
  let bytes = 8;
  if (typeof value === "object" && value !== null)
    for (const [key, each] of Object.entries(value)) bytes += key.length + roughBytes(each);
  return bytes;
}

const tooMany = (): Rejection =>
  reject("too_many", `${streamInFlightMax} requests of this connection are unanswered`, "wait for answers before sending more");

/** Null when the message is not frames at all: the connection is then of no use. */
function parseMessage(data: Uint8Array): ParsedFrame[] | null {
  let message: unknown;
  try {
    message = codec.unpack(data);
  } catch {
    return null;
  }
  if (!Array.isArray(message)) return null;
  const frames: ParsedFrame[] = [];
  for (const raw of message as unknown[]) {
    if (!Array.isArray(raw)) return null;
    const [seq, body, request, actor] = raw as unknown[];
    if (!Number.isSafeInteger(seq) || !isCommandShaped(body)) return null;
    frames.push({ seq: seq as number, body, request: request ?? null, actor: actor ?? null });
  }
  return frames;
}

function isCommandShaped(body: unknown): body is Command {
  if (typeof body !== "object" || body === null) return false;
  const { type, id } = body as Record<string, unknown>;
  return typeof type === "string" && typeof id === "string";
}

/** Parses the command and settles who asks: the certificate, or whom a member vouches for. */
function toSubmission(frame: ParsedFrame, caller: Identity, { registry, checkAccess }: StreamDeps): Submission | Rejection {
  const type = registry.command(frame.body.type);
  if (type === undefined) return reject("invalid", `there is no command ${frame.body.type}`, "see docs/ for the commands");
  const forwardedActor = frame.actor !== null && caller.role === "member" ? parseActor(frame.actor) : null;
  const actor = frame.actor === null ? caller : forwardedActor;
  if (actor === null)
    return reject("forbidden", "only a member may act for somebody else", "leave the identity out of the frame");
  const revoked = actor === caller ? null : (checkAccess?.(actor) ?? null);
  if (revoked !== null) return revoked;
  const request = parseRequest(frame.request, caller, actor);
  if (request === undefined) return reject("invalid", "the request id is a string of 1 to 128 characters, or null", "");
  const command = type.parse(frame.body);
  return "rejected" in command ? (command as Rejection) : { command, actor, request };
}

function parseActor(raw: unknown): Identity | null {
  if (typeof raw !== "object" || raw === null) return null;
  const { name, role } = raw as Record<string, unknown>;
  if (typeof name !== "string" || name.length === 0 || name.length > 128) return null;
  return roles.includes(role as Role) ? { name, role: role as Role } : null;
}

/**
 * A client names its requests by a string; a member that forwards gives the client's name as well. Returns null for no id, and undefined for
 * an invalid one.
 */
function parseRequest(raw: unknown, caller: Identity, actor: Identity): RequestId | null | undefined {
  if (raw === null) return null;
  if (isRequestName(raw)) return { client: clientOf(actor), id: raw };
  if (caller.role !== "member" || typeof raw !== "object") return undefined;
  const { client, id } = raw as Record<string, unknown>;
  return isRequestName(client) && isRequestName(id) ? { client, id } : undefined;
}

const isRequestName = (x: unknown): x is string => typeof x === "string" && x.length >= 1 && x.length <= 128;

/** Request ids are a namespace of their own for each identity. */
export const clientOf = (who: Identity): string => `${who.role}:${who.name}`;
