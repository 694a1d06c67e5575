/** What an entrance needs of its machine. HAProxy, the built-in proxy and the simulator's fake differ only in these. */
import type { EntranceSettings, EntranceView, ProxyKind } from "@aether/core/internal/delivery/ingress/settings";
import type { Instance, InstanceCheck, Routing, Side } from "@aether/core/internal/delivery/routing/spec";
import type { SideReading } from "@aether/core/internal/delivery/routing/traffic";
import type { AgentPorts } from "../../ports.ts";
import type { FailedRequest } from "./failed-requests.ts";
import type { Gate } from "./gates.ts";
import type { Dialled, NetworkPorts } from "./network-ports.ts";

/** One part of a service: all its routes reach a side's instances at their `port`, and in the same way (parts.ts). */
export interface ProxyRouting extends Routing {
  readonly sides: readonly (Omit<Side, "instances"> & {
    readonly instances: readonly Dialled<Instance>[];
    readonly https?: true;
  })[];
}

/** All that a proxy must know. A built-in proxy outlives upgrades, so fields may only be added. */
export interface ProxyTable {
  readonly settings: EntranceSettings & Pick<EntranceView, "ipv6">;
  readonly routings: Readonly<Record<string, ProxyRouting>>;
  /** By `routeText`, for the routes that have one. */
  readonly gates?: Readonly<Record<string, Gate>>;
  /** Chain and key as PEM, by host. Null: keep the one that it has. */
  readonly certificates: Readonly<Record<string, string | null>>;
  /** Answers to HTTP-01 challenges, by token. */
  readonly challenges: Readonly<Record<string, string>>;
}

/** An instance that the table no longer lists where it was, with what is still open. */
export interface Draining {
  readonly routing: string;
  readonly instance: string;
  readonly requests: number;
  /** Websockets and TCP connections. */
  readonly connections: number;
}

export interface Cut extends Pick<Draining, "routing" | "instance"> {
  readonly what: "requests" | "connections";
}

export interface ProxyReading extends SideReading {
  readonly failures?: readonly FailedRequest[];
}

export interface RepeatedRequest {
  readonly instance: Dialled<Instance>;
  readonly isHttps: boolean;
  readonly method: string;
  readonly host: string;
  readonly url: string;
}

/** One running proxy. Only `traffic` is called while another call is under way. A rejection means that it does not work. */
export interface Proxy {
  /** Resolves, with what it could not do, when no new request follows an earlier table. */
  apply(table: ProxyTable): Promise<readonly string[]>;
  draining(): Promise<readonly Draining[]>;
  cut(cut: Cut): Promise<void>;
  /** The readings have `clients` and `failures` only if `routings` has the `byClientMark`. */
  traffic(routings: readonly string[]): Promise<readonly ProxyReading[]>;
}

/** A time of the agent's clock that never comes. */
export const forever = 1e15;

/** The process of a proxy. It outlives the agent, and ends by itself at the time that it was last given. */
export interface ProxyProcess extends Proxy {
  /** Null: none runs. */
  running(): ProxyKind | null;
  /** With this table. `until`: a time of the agent's clock. Once `interruption` is aborted, a slow start soon fails. */
  start(table: ProxyTable, until: number, interruption?: AbortSignal): Promise<void>;
  /** It starts a new proxy if the running one cannot take the table. */
  apply(table: ProxyTable, interruption?: AbortSignal): Promise<readonly string[]>;
  renew(until: number): void;
  /** Its routes count as fresh until this time. That decides who holds a virtual address. */
  markFresh?(until: number): void;
  /** It takes nothing new, and has ended when this resolves. */
  stop(graceMs: number): Promise<void>;
}

export interface EntrancePorts extends Pick<AgentPorts, "clock" | "log"> {
  readonly node: string;
  readonly proxy: ProxyProcess;
  /** The IP address at which others reach this node. */
  readonly address: () => Promise<string>;
  /** The error has `isOutage` if a later try may work. */
  readonly readSecret: (path: string) => Promise<string>;
  /** Keeps the certificates through a boot. */
  readonly certificateCopy?: {
    load(): Promise<ReadonlyMap<string, string>>;
    save(copy: ReadonlyMap<string, string>): Promise<void>;
  };
  /** The same for the digests of passwords. */
  readonly passwordCopy?: EntrancePorts["certificateCopy"];
  /** Rejects with the reason. */
  readonly checkInstance?: (host: string, check: InstanceCheck, localAddress?: string) => Promise<void>;
  /** Resolves with the status of the answer. */
  readonly repeatRequest?: (request: RepeatedRequest) => Promise<number>;
  readonly network?: NetworkPorts | undefined;
  /** `observe` would give something new. */
  readonly onChange: () => void;
}
