/** Writers that note each row which PostgreSQL has acknowledged, and what their notes prove. */

export const createTable = "create table if not exists ledger (token uuid primary key default gen_random_uuid())";

const insert =
  "insert into ledger default values returning 'row', token, " +
  "extract(epoch from pg_postmaster_start_time()), extract(epoch from clock_timestamp())";

/** A shell script. psql prints a row only after its commit. The timeouts are those of a client that expects its server to move. */
export function writerScript(psql: string, target: string): string {
  const patience = "connect_timeout=2 tcp_user_timeout=2000 keepalives_idle=1 keepalives_interval=1";
  const session = `printf '%s\\n' "${createTable};" "${insert} \\watch 0.1" | ${psql} -XAtq "${target} ${patience}"`;
  return `while :; do ${session}; sleep 0.2; done`;
}

interface Row {
  /** One run of the server. */
  readonly server: string;
  readonly insertedAt: number;
}

export class Ledger {
  /** By token. */
  readonly #rows = new Map<string, Row>();

  /** Takes the writers' output, of which it may have seen a part before. */
  read(output: string): void {
    for (const [, token = "", server = "", seconds] of output.matchAll(/^row\|([\da-f-]{36})\|([\d.]+)\|([\d.]+)\n/gm))
      this.#rows.set(token, { server, insertedAt: Number(seconds) * 1_000 });
  }

  get size(): number {
    return this.#rows.size;
  }

  countSince(time: number): number {
    return this.#listTimes(time).length;
  }

  /** `stored`: the output of `select token from ledger`, from after the last `read`. */
  listMissing(stored: string): readonly string[] {
    const tokens = new Set(stored.split("\n"));
    return [...this.#rows.keys()].filter((token) => !tokens.has(token));
  }

  /** The servers that have acknowledged a row after a later server's first. */
  listSecondWriters(): readonly string[] {
    const inOrder = [...this.#rows.values()].toSorted((a, b) => a.insertedAt - b.insertedAt);
    const turns = inOrder.map(({ server }) => server).filter((server, at, all) => server !== all[at - 1]);
    return turns.filter((server, at) => turns.indexOf(server) !== at);
  }

  /** The longest time without a row. */
  measureWaitMs(since: number): number {
    const times = [since, ...this.#listTimes(since)];
    return Math.max(...times.slice(1).map((time, at) => time - times[at]!));
  }

  #listTimes(since: number): readonly number[] {
    const times = Array.from(this.#rows.values(), ({ insertedAt }) => insertedAt);
    return times.filter((time) => time > since).toSorted((a, b) => a - b);
  }
}
