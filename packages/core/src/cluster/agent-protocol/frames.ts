/**
 * What an agent and a member say to each other: one table for each direction gives type and parser. They are plain checks and no Schema,
 * because every heartbeat passes here and an agent does not load Effect.
 */
import { isCount as count, isRecord, parseJson } from "../../kernel/json.ts";

type Check<T> = (value: unknown) => value is T;
type Fields = Readonly<Record<string, Check<unknown>>>;
type ValueOf<C> = C extends Check<infer T> ? T : never;
type Checked<F extends Fields> = { readonly [K in keyof F]?: ValueOf<F[K]> } & {
  readonly [K in keyof F as undefined extends ValueOf<F[K]> ? never : K]: ValueOf<F[K]>;
};
type FrameIn<T extends Readonly<Record<string, Fields>>> = { [K in keyof T]: { readonly t: K } & Checked<T[K]> }[keyof T];

const anything = (_value: unknown): _value is unknown => true;
const text = (value: unknown) => typeof value === "string";
const flag = (value: unknown) => typeof value === "boolean";
const texts = (value: unknown): value is readonly string[] => Array.isArray(value) && value.every(text);
const optional =
  <T>(check: Check<T>) =>
  (value: unknown): value is T | undefined =>
    value === undefined || check(value);

function struct<F extends Fields>(fields: F): Check<Checked<F>> {
  const checks = Object.entries(fields);
  return (value): value is Checked<F> => isRecord(value) && checks.every(([name, check]) => check(value[name]));
}

const epoch = struct({ generation: count, index: count });
/** See cluster/agent/port-reuse-horizon.ts. */
const horizon = {
  index: count,
  lost: optional(struct({ node: text, index: count, isOutdated: optional(flag) })),
  unsure: optional(flag),
};
const succession = { clusterId: text, generation: count, origins: texts, signature: text };

/** The frames that an agent sends, by their field `t`. `ofMember` has those that a member sends. */
const ofAgent = {
  join: { secret: text, name: text, request: text, observeOnly: optional(flag) },
  hello: { level: count, version: text, boot: text, timeScale: anything },
  beat: { n: count, telemetry: anything, fault: optional(text) },
  receipts: { stamp: struct({ epoch, boot: text, sequence: count }), states: isRecord },
  answer: { id: count, body: anything, fault: optional(text) },
  leave: {},
};

const ofMember = {
  joined: {
    name: text,
    clusterId: text,
    origin: text,
    generation: count,
    ca: text,
    certificate: text,
    observeOnly: optional(flag),
  },
  view: { epoch, level: count, whole: flag, things: isRecord, removed: texts, refused: isRecord },
  broadcast: { whole: flag, things: isRecord, removed: texts },
  confirmed: {
    n: count,
    lease: flag,
    leaseMs: count,
    beatMs: count,
    giveWayMs: optional(count),
    horizon: optional(struct(horizon)),
    /** The IP address that the session comes from. Only a session's first confirmation has it. */
    seenFrom: optional(text),
  },
  recorded: { sequence: count, things: texts },
  certificate: { certificate: text, ca: optional(text), succession: optional(struct(succession)) },
  ask: { id: count, topic: text, body: anything, withinMs: count },
  refused: { reason: text, message: text, hint: text, retryMs: optional(count) },
};

export type AgentFrame = FrameIn<typeof ofAgent>;
export type MemberFrame = FrameIn<typeof ofMember>;
export type Frame<T extends (AgentFrame | MemberFrame)["t"]> = Extract<AgentFrame | MemberFrame, { readonly t: T }>;
export type Horizon = Checked<typeof horizon>;
export type Succession = Checked<typeof succession>;

/** One end of a connection. Neither method throws, and after `close` nothing more arrives. */
export interface Link {
  send(text: string): void;
  /** What was sent before is still delivered, if the network allows. */
  close(): void;
}

export const agentFrameBytesMax = 256 * 1024;
/** For first frames, which strangers send, and for heartbeats, whose telemetry is kept. */
export const smallFrameBytesMax = 16 * 1024;
export const memberFrameBytesMax = 16 * 1024 * 1024;
export const receiptsMax = 100;

/** The parser gives "unknown" for a kind of frame from a later release, which the receiver ignores. */
function createFrameParser<T extends Readonly<Record<string, Fields>>>(
  kinds: T,
): (frame: string) => FrameIn<T> | "unknown" | "malformed" {
  const checks = new Map(Object.entries(kinds).map(([kind, fields]) => [kind, struct(fields)]));
  return (frame) => {
    const value = parseJson(frame);
    if (!isRecord(value) || !text(value["t"])) return "malformed";
    const check = checks.get(value["t"]);
    if (check === undefined) return "unknown";
    return check(value) ? (value as FrameIn<T>) : "malformed";
  };
}

export const parseAgentFrame = createFrameParser(ofAgent);
export const parseMemberFrame = createFrameParser(ofMember);

/** What the CA signs, with ECDSA and SHA-256; the signature is DER in base64. */
export const successionStatement = ({ clusterId, generation, origins }: Omit<Succession, "signature">): string =>
  ["aether/succession/v1", clusterId, generation, ...origins].join("\n");
