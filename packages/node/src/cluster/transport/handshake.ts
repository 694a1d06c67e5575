/**
 * The first message on every connection between members, in both directions: the sender's id, the id that it means to reach, and the
 * sender's incarnation. A member that rejects it closes the connection with a code that gives the reason.
 */
import { timeScale } from "@aether/core/internal/cluster/agent-protocol/times";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { parseJson } from "@aether/core/internal/kernel/json";
import type { NodeId } from "@aether/raft/internal/types";

/** Three connections per peer and direction, so that a large append never stands before a heartbeat, nor a snapshot before either. */
export const channels = ["append", "control", "snapshot"] as const;
export type Channel = (typeof channels)[number];

/**
 * `incarnation` grows with every start of a member's process (a safe integer, e.g. Unix milliseconds at start). `build` is its version, and
 * `features` carries its feature level.
 */
export interface Hello {
  readonly cluster: string;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly incarnation: number;
  readonly build: string;
  readonly features: readonly string[];
  /** Where it listens, "host:port". */
  readonly address?: string;
}

/** Websocket close codes of our own (4000–4999 are free for applications, RFC 6455 7.4.2). */
export const closeCodes = {
  badHello: 4000,
  wrongCluster: 4001,
  notMe: 4002,
  olderIncarnation: 4003,
  removed: 4004,
  impostor: 4005,
  junk: 4006,
  replaced: 4007,
  tooMany: 4008,
  tooOld: 4009,
  otherTimeScale: 4010,
} as const;
export type CloseReason = keyof typeof closeCodes;

const reasonOfCode: ReadonlyMap<number, CloseReason> = new Map(
  Object.entries(closeCodes).map(([why, code]) => [code, why as CloseReason]),
);
export const closeReason = (code: number): CloseReason | null => reasonOfCode.get(code) ?? null;

const helloVersion = 2;
const helloBytesMax = 4096;
const featuresMax = 64;
const textMax = 128;
const nodeIdMax = 0xffff_ffff;

export const encodeHello = (h: Hello): string => JSON.stringify({ v: helloVersion, ...h });

/** Null when it is no greeting of this version. Never throws. */
export function parseHello(data: Buffer): Hello | null {
  if (data.length > helloBytesMax) return null;
  const raw = parseJson(data.toString("utf8"));
  if (typeof raw !== "object" || raw === null) return null;
  const { v, cluster, from, to, incarnation, build, features, address } = raw as Record<string, unknown>;
  if (v !== helloVersion || !isNodeId(from) || !isNodeId(to) || !isShortText(cluster) || !isShortText(build)) return null;
  if (!Number.isSafeInteger(incarnation) || (incarnation as number) < 0) return null;
  if (!Array.isArray(features) || features.length > featuresMax || !features.every(isShortText)) return null;
  const listens = typeof address === "string" && parseAddress(address) !== null ? { address } : {};
  return { cluster, from, to, incarnation: incarnation as number, build, features, ...listens };
}

const isNodeId = (x: unknown): x is NodeId => Number.isInteger(x) && (x as number) >= 1 && (x as number) <= nodeIdMax;
const isShortText = (x: unknown): x is string => typeof x === "string" && x.length <= textMax;

/**
 * What this node knows of a member id whose certificate has a given name. Unknown ids are welcome: they may have joined after the last entry
 * that this node has applied.
 */
export type PeerAdmission = "welcome" | "removed" | "impostor";

export interface HelloContext {
  readonly cluster: string;
  readonly self: NodeId;
  readonly standing: (id: NodeId, name: string) => PeerAdmission;
  readonly incarnations: Incarnations;
  /** The cluster's feature level. A peer that reads less would end at the first event that it does not know. Default: 1. */
  readonly level?: (() => number) | undefined;
}

/** How a greeting names the newest feature level that its sender reads. */
export const levelFeature = (level: number): string => `level:${level}`;
const parseFeatureLevel = ({ features }: Hello): number =>
  Math.max(1, ...features.map((one) => Number(/^level:(\d+)$/.exec(one)?.[1] ?? 1)));

/** The sender reads questions on the control connection (questions.ts), and lets that connection's signs of life count for the other two. */
export const questionsFeature = "questions";

/** A build for tests may scale the lease times, and then names its scale. All members must have the same, because any of them may lead next. */
export const timeScaleFeatures: readonly string[] = timeScale === 1 ? [] : [`time-scale:${timeScale}`];
const hasSameTimeScale = ({ features }: Hello): boolean =>
  features.find((one) => one.startsWith("time-scale:")) === timeScaleFeatures[0];

/**
 * Returns why the greeting is refused, or null. `name` is the one in the peer's certificate. `expected` is the id that was dialled, or null
 * if the peer dialled us. An accepted greeting's incarnation becomes that member's current one.
 */
export function validateHello(j: HelloContext, hello: Hello, name: string, expected: NodeId | null): CloseReason | null {
  if (hello.cluster !== j.cluster) return "wrongCluster";
  if (hello.to !== j.self) return "notMe";
  if (hello.from === j.self || (expected !== null && hello.from !== expected)) return expected === null ? "impostor" : "notMe";
  const admission = j.standing(hello.from, name);
  if (admission !== "welcome") return admission;
  if (parseFeatureLevel(hello) < (j.level?.() ?? 1)) return "tooOld";
  if (!hasSameTimeScale(hello)) return "otherTimeScale";
  return j.incarnations.admit(hello.from, hello.incarnation) ? null : "olderIncarnation";
}

/**
 * Which incarnation (process start) of each member is accepted. Of two processes with one id, the later one wins for as long as it is
 * heard. After a long silence a lower number is accepted too, because it may come from a restart whose clock went back.
 */
export class Incarnations {
  readonly #current = new Map<NodeId, number>();
  readonly #options: IncarnationsOptions;

  constructor(options: IncarnationsOptions) {
    this.#options = options;
  }

  /** False for an incarnation that a later one has replaced. */
  admit(id: NodeId, incarnation: number): boolean {
    const current = this.#current.get(id);
    if (incarnation === current) return true;
    const silentMs = this.#options.silentMs(id) ?? Number.POSITIVE_INFINITY;
    if (current !== undefined && incarnation < current && silentMs < this.#options.forgetMs) return false;
    this.#current.set(id, incarnation);
    if (current !== undefined) this.#options.onOutlived(id, incarnation);
    return true;
  }
}

export interface IncarnationsOptions {
  /** Milliseconds since the member was heard, null if never. */
  readonly silentMs: (id: NodeId) => number | null;
  /** After this much silence, a lower incarnation is accepted too. */
  readonly forgetMs: number;
  /** Called when `current` has replaced another incarnation of the member. */
  readonly onOutlived: (id: NodeId, current: number) => void;
}
