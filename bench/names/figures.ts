/** One run of dnsperf. */
export interface Load {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly lost: number;
}

export interface NamesData {
  readonly services: number;
  /** Queries a second of the paced runs. */
  readonly pace: number;
  /** Ours first. `flat`: as fast as it answers, with 20 queries in flight. */
  readonly sides: readonly { readonly name: string; readonly flat: readonly Load[]; readonly paced: readonly Load[] }[];
  /** Milliseconds from SIGKILL until another node's resolver leaves the instance out. */
  readonly deaths: Readonly<Record<"instance" | "node", readonly number[]>>;
}

/** Requests a second in each round. */
export type AddressesData = readonly ({ readonly load: string } & Readonly<
  Record<"direct" | "kernel" | "relay", readonly number[]>
>)[];
