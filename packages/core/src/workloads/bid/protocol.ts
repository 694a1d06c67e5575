/** The question `bid` and its answer. Plain code: agents load it. The rules are in docs/internals/workloads.md. */

export const bidTopic = "bid";
/** The version of the question, and of the formula by which a node scores its room. The leader adds the load (load.ts). */
export const bidVersion = 1;
export const windowMs = 250;

export interface Amounts {
  readonly cpuMillis: number;
  readonly memoryBytes: number;
  readonly diskBytes: number;
}

/** What volumes take of a node: see `roomFor` in spec/storage.ts. */
export interface Room {
  readonly diskBytes: number;
  /** Bytes by storage pool: "zfs", "lvm", or a location. Those of ZFS and LVM are part of `diskBytes` too. It is never stored. */
  readonly pooled?: Readonly<Record<string, number>>;
}

/** What a placement holds of its node, or the sum over all of them. */
export interface Reservation extends Amounts, Room {
  /** The part of `memoryBytes` that a balloon can take back. */
  readonly balloonBytes: number;
  /** Room in the node's view: 1 for each 8 KiB of the template. */
  readonly units: number;
}

/** A pool's part of the formula. */
export interface BidRules {
  readonly cpuOvercommit: number;
  readonly memoryOvercommit: number;
  readonly balloonOvercommit: number;
  readonly hostReservePercent: number;
  readonly weights: { readonly cpu: number; readonly memory: number; readonly disk: number };
}

/** `outside`: what is in use by anything but Aether's workloads and volumes. Whole numbers. */
export type Supply = { readonly total: number; readonly outside: number } | "unknown";

export interface PoolSupply {
  /** For people, such as "the volume group data". Locations on one file system have one name, and share their room. */
  readonly name: string;
  /** What may be promised in all: the free space and what volumes use of their sizes, less the pool's reserve. */
  readonly capacity: number | "unknown";
}

/** How busy the whole host has been in the last minute. Whole numbers. */
export interface Load {
  /** The load average, in percent of the cores. */
  readonly percent: number;
  /** The share of the time in which some task waited for CPU, for memory or for I/O: the highest of the three, in percent. */
  readonly pressure: number | "unknown";
  /** The part of the node's CPU reservations that has been there long enough to show in these averages. */
  readonly settledCpuMillis: number;
}

/** A node's inputs to the formula. */
export interface Offer {
  readonly cpuMillis: Supply;
  readonly memoryBytes: Supply;
  /** Of the file system that holds the workloads. */
  readonly diskBytes: Supply;
  /** By the keys of `Room.pooled`. Without them, ZFS and LVM volumes count against `diskBytes`. */
  readonly storagePools?: Readonly<Record<string, PoolSupply>>;
  /** Whole °C between the hottest sensor and its limit; 80 °C is the limit of one that names none. */
  readonly thermalMargin: number | "unknown";
  /** Whole percent, of the most worn disk. */
  readonly wear: number | "unknown";
  /** Absent if the node has not measured it. */
  readonly load?: Load;
}

export interface BidRequest {
  readonly pool: string;
  readonly reservation: Reservation;
  /** What only the node can check, such as "container" or "program:java". */
  readonly needs: readonly string[];
}

export interface Announcement {
  readonly v: number;
  readonly pools: Readonly<Record<string, BidRules>>;
  /** Workloads that ask for the same share one request. */
  readonly requests: readonly BidRequest[];
}

/** The lack of a need whose probe has not ended within the bid. Members compare these words, so they must not change. */
export const uncheckedLack = "the node is still checking it";

/** What a node says of a volume in a bid or a refused start. It knows only the id. Members compare these words too, and show the name. */
export const missingDataLack = (idOrName: string): string => `the data of volume ${idOrName} is missing`;
export const otherDataLack = (idOrName: string): string => `it has other data of the volume ${idOrName}; delete that there`;

/** How long a node may be checking a need that has a trial: the trial's minute, and the probe before it. */
export const uncheckedTrialMsMax = 70_000;

export interface BidAnswer {
  readonly v: number;
  readonly offer: Offer;
  /** For each request a score from 1 to 1000, or −1 for no bid. */
  readonly bids: readonly number[];
  /** Why not, for each need that the node cannot meet or does not know. */
  readonly lacks: Readonly<Record<string, string>>;
}

export const noReservation: Reservation = { cpuMillis: 0, memoryBytes: 0, diskBytes: 0, balloonBytes: 0, units: 0 };

/** `a` plus `times` × `b`. */
export const plus = (a: Reservation, b: Partial<Reservation>, times = 1): Reservation => ({
  cpuMillis: a.cpuMillis + times * (b.cpuMillis ?? 0),
  memoryBytes: a.memoryBytes + times * (b.memoryBytes ?? 0),
  diskBytes: a.diskBytes + times * (b.diskBytes ?? 0),
  balloonBytes: a.balloonBytes + times * (b.balloonBytes ?? 0),
  units: a.units + times * (b.units ?? 0),
  ...((a.pooled ?? b.pooled) && { pooled: addPooled(a.pooled, b.pooled, times) }),
});

function addPooled(a: Room["pooled"], b: Room["pooled"], times: number): Record<string, number> {
  const sum = { ...a };
  for (const [key, bytes] of Object.entries(b ?? {})) sum[key] = (sum[key] ?? 0) + times * bytes;
  return sum;
}

const poolPrefix = "pool:";

/** As a table's sums, which are flat. `fromSums` is the way back. */
export const roomSums = ({ diskBytes, pooled = {} }: Room): Record<string, number> => ({
  diskBytes,
  ...Object.fromEntries(Object.entries(pooled).map(([key, bytes]) => [`${poolPrefix}${key}`, bytes])),
});

export function fromSums(sums: Readonly<Record<string, number>>): Partial<Reservation> {
  const pools = Object.entries(sums).filter(([key, bytes]) => key.startsWith(poolPrefix) && bytes !== 0);
  if (pools.length === 0) return sums;
  return { ...sums, pooled: Object.fromEntries(pools.map(([key, bytes]) => [key.slice(poolPrefix.length), bytes])) };
}
