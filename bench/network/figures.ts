export const paths = {
  veth: "a plain veth, by hand",
  router: "two instances on one node",
  proxyByHand: "the veth, with HAProxy by hand",
  lasting: "the lasting address of an HTTP service on the same node",
  lastingByKernel: 'the same with `protocol = "tcp"`',
  wireguard: "WireGuard by hand",
  wireguardSmall: "the same with the instances' MTU",
  tunnel: "two instances on two nodes",
} as const;
export type Path = keyof typeof paths;

export interface Rates {
  readonly engine: string;
  /** Requests a second in each round. The large answers have 1 MiB. */
  readonly loads: Readonly<Record<"small" | "large", Readonly<Partial<Record<Path, readonly number[]>>>>>;
}

export const runtimes = ["process", "podman", "docker"] as const;
export type RuntimeName = (typeof runtimes)[number];

export interface Start {
  readonly ms: number;
  /** Of the agent, the engine and all programs that they run. */
  readonly cpuMs: number;
}

/** The rounds with the network off and enforcing. */
export type StartTimes = Readonly<Record<"off" | "enforcing", readonly Start[]>>;

export interface NetworkData extends Rates {
  /** A text says why that runtime was not measured. */
  readonly starts: Readonly<Record<RuntimeName, Readonly<Record<"one" | "hundred", StartTimes>> | string>>;
}
