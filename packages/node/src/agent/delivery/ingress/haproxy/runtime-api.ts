/** HAProxy's Runtime API and master CLI, after the management guide of 2.6, section 9. */
import { exchange } from "../../../helper-process/control-socket.ts";
import { requestCharsMax, type FailedRequest } from "../failed-requests.ts";
import type { ProxyFolder } from "../../../helper-process/proxy-folder.ts";
import type { MapName } from "./layout.ts";

/** A line of `show stat`. */
export interface Stat {
  /**
   * A backend's name is its lane and its pool, such as `h3`. The lane is the kind of traffic: requests (h), upgrades (u), HTTP/2 (g) or TCP
   * (t).
   */
  readonly lane: string;
  /** The number of one side of a service. */
  readonly pool: number;
  /** Null for the backend itself. */
  readonly server: string | null;
  readonly isEnabled: boolean;
  /** The server's `maxconn`. */
  readonly limit: number;
  readonly open: number;
  readonly queued: number;
  /** HTTP answers so far, or connections in the TCP lane. `errors` counts the answers with 5xx, or the connections that failed. */
  readonly requests: number;
  readonly errors: number;
  /** Requests or connections that it was given. */
  readonly begun?: number;
  /** The answers with 4xx. */
  readonly clientErrors?: number;
}

export interface Workers {
  readonly current: number | null;
  /** They finish the connections that they had at a reload. */
  readonly old: readonly number[];
}

/** One row of the stick table `latency`: the answers of one pool that fell into one bucket of the histogram. */
export interface AnswerRow {
  readonly key: number;
  /** Of a route that is counted apart, or "". */
  readonly tag: string;
  readonly count: number;
  /** Those whose body is still being sent. */
  readonly open: number;
  /** The gRPC calls that ended with an error status. */
  readonly failedCalls: number;
  /** In the bucket of begun requests: all that have failed at an instance, and those of them that the instance has answered. */
  readonly errors: number;
  readonly answeredErrors: number;
}

/** Well below the smallest buffer, which the row of one page almost fills. */
const lineCharsMax = 12_000;
/** The second argument of `show stat`. The other two select all proxies and all servers. */
const statTypes = { backends: 2, backendsAndServers: 6 };
const successes = /^(?:|New server registered\.|Server deleted\.|Done\.)$/;

export class RuntimeApi {
  readonly #folder: ProxyFolder;

  constructor(folder: ProxyFolder) {
    this.#folder = folder;
  }

  /** Asks the current worker, or an old one. */
  ask = (command: string, old?: number): Promise<string> =>
    old === undefined ? exchange(this.#folder.pathOf("admin.sock"), command) : this.askMaster(`@!${old} ${command}`);

  askMaster = (command: string): Promise<string> => exchange(this.#folder.pathOf("master.sock"), command);

  /** Runs the commands in order. Rejects if HAProxy objects to any; those before it, and others of its line, may have taken effect. */
  async run(commands: readonly string[]): Promise<void> {
    for (const line of joinIntoLines(commands)) {
      const answer = await this.ask(line.replaceAll("\\", "\\\\"));
      // Each command is answered with at least a line feed.
      const objection = answer === "" ? "no answer" : answer.split("\n").find((one) => !successes.test(one));
      if (objection !== undefined) throw new Error(`HAProxy refuses a change: ${objection}`);
    }
  }

  async workerPid(): Promise<number> {
    const pid = /^Pid: (\d+)$/m.exec(await this.ask("show info"))?.[1];
    if (pid === undefined) throw new Error("HAProxy does not tell its pid");
    return Number(pid);
  }

  async workers(): Promise<Workers> {
    const text = await this.askMaster("show proc");
    if (!text.includes("# workers")) throw new Error("HAProxy does not list its workers");
    const pids = (part = ""): readonly number[] => [...part.matchAll(/^(\d+) +worker /gm)].map(([, pid]) => Number(pid));
    const [current, old] = text.split("# old workers");
    return { current: pids(current)[0] ?? null, old: pids(old) };
  }

  /** The statistics of the pools. `old`: the pid of an old worker; if that has just ended, the list is empty. */
  async stats(old?: number, of: keyof typeof statTypes = "backendsAndServers"): Promise<readonly Stat[]> {
    const text = await this.ask(`show stat -1 ${statTypes[of]} -1`, old);
    if (text.startsWith("# pxname,")) return parseStats(text);
    if (old !== undefined && !(await this.workers()).old.includes(old)) return [];
    throw new Error("HAProxy does not tell its statistics");
  }

  /**
   * Ends an old worker's sessions with these servers, one by one, because an old worker takes no command for a server. `paths`:
   * "backend/server".
   */
  async endSessions(old: number, paths: readonly string[]): Promise<void> {
    const sessions = [...(await this.ask("show sess", old)).matchAll(/^(0x\w+): .* be=(\S+) srv=(\S+) /gm)];
    for (const [, id, backend, server] of sessions)
      if (paths.includes(`${backend}/${server}`)) await this.ask(`shutdown session ${id}`, old);
  }

  async rows(map: MapName): Promise<Map<string, string>> {
    const text = await this.ask(`show map ${map}.map`);
    return new Map([...text.matchAll(/^0x\w+ (\S+) (\S+)$/gm)].map(([, key = "", value = ""]) => [key, value]));
  }

  async failures(): Promise<readonly (FailedRequest & { readonly pool: number; readonly key: string })[]> {
    const rows = (await this.ask("show table failures")).matchAll(/ key=(\w+) .* conn_cnt=(\d+)/g);
    return Array.from(rows, ([, key = "", count]) => {
      const [pool, ...words] = Buffer.from(key, "hex").toString("latin1").split(" ");
      return { key, pool: Number(pool), request: words.join(" ").slice(0, requestCharsMax), count: Number(count) };
    });
  }

  /** The next side that gets one of these pools must not inherit them. */
  async forgetFailures(pools: readonly number[]): Promise<void> {
    const own = (await this.failures()).filter(({ pool }) => pools.includes(pool));
    for (const line of joinIntoLines(own.map(({ key }) => `clear table failures key ${key}`))) await this.ask(line);
  }

  async answerRows(): Promise<readonly AnswerRow[]> {
    const rows = (await this.ask("show table latency")).matchAll(/ key=(\d+)~?(\w*) .*/g);
    return Array.from(rows, ([row, key, tag = ""]) => {
      const read = (pattern: RegExp): number => Number(pattern.exec(row)?.[1] ?? 0);
      return {
        key: Number(key),
        tag,
        count: read(/ conn_cnt=(\d+)/),
        open: read(/ conn_cur=(\d+)/),
        failedCalls: read(/ gpc0=(\d+)/),
        errors: read(/ http_fail_cnt=(\d+)/) + read(/ gpc0=(\d+)/),
        answeredErrors: read(/ gpc1=(\d+)/),
      };
    });
  }

  async forgetAnswers(rows: readonly AnswerRow[]): Promise<void> {
    for (const line of joinIntoLines(rows.map(({ key, tag }) => `clear table latency key ${key}~${tag}`))) await this.ask(line);
  }
}

function joinIntoLines(commands: readonly string[]): readonly string[] {
  const lines = new Array<string>();
  for (const command of commands) {
    const last = lines.at(-1);
    if (last === undefined || last.length + command.length > lineCharsMax) lines.push(command);
    else lines[lines.length - 1] = `${last};${command}`;
  }
  return lines;
}

/**
 * A pool's line, with its lane and pool. Most backends have never been given anything, and are left out: their `qcur`, `qmax`, `scur`,
 * `smax`, and after `slim` also `stot`, are 0.
 */
const usedLine = /^([hugt])([1-9]\d*),(?!BACKEND,0,0,0,0,\d*,0,).*/gm;

function parseStats(text: string): readonly Stat[] {
  const names = text.slice("# ".length, text.indexOf("\n")).split(",");
  const columns = new Map(names.map((name, at) => [name, at]));
  // A line has 200 cells. The order of the columns is fixed, and none after this one is read.
  const cellsMax = names.indexOf("hrsp_5xx") + 1;
  return Array.from(text.matchAll(usedLine), ([line, lane = "", pool]) => {
    const cells = line.split(",", cellsMax);
    const cell = (name: string): string => cells[columns.get(name) ?? -1] ?? "";
    const count = (name: string): number => Number(cell(name));
    const answers = [1, 2, 3, 4, 5].reduce((sum, kind) => sum + count(`hrsp_${kind}xx`), 0);
    return {
      lane,
      pool: Number(pool),
      server: cell("svname") === "BACKEND" ? null : cell("svname"),
      isEnabled: !cell("status").startsWith("MAINT"),
      limit: count("slim"),
      open: count("scur"),
      queued: count("qcur"),
      requests: lane === "t" ? count("stot") : answers,
      errors: count(lane === "t" ? "econ" : "hrsp_5xx"),
      clientErrors: count("hrsp_4xx"),
      begun: count("stot"),
    };
  });
}
