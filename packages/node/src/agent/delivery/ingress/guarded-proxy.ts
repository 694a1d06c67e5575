/** Runs HAProxy or the built-in proxy under a guard: a shell script that kills it when its lease ends, even if the agent is gone. */
import { addAbortListener } from "node:events";
import type { ProxyKind } from "@aether/core/internal/delivery/ingress/settings";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { waitUntil } from "@aether/system/internal/wait";
import { findUndecidedProxy } from "../../old-data/undecided-proxy.ts";
import { signalGroup } from "../../workloads/runtime/processes.ts";
import { BuiltinProxy } from "./builtin/client.ts";
import { answerMs } from "../../helper-process/control-socket.ts";
import { obstacleAt } from "../../helper-process/free-port.ts";
import { Haproxy, haproxyObstacle } from "./haproxy/haproxy.ts";
import { HashHelper } from "./haproxy/hash-helper.ts";
import { forever, type Cut, type Proxy, type ProxyProcess, type ProxyTable } from "./ports.ts";
import { spawnGuarded } from "../../helper-process/guard.ts";
import type { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { VirtualAddressController } from "./virtual-address.ts";

/** What differs between HAProxy and the built-in proxy. */
export interface ProxyProgram extends Proxy {
  /** Writes what a new process needs, and gives its command. */
  prepare(table: ProxyTable): Promise<readonly string[]>;
  /** Rejects until the new process takes orders. */
  ping(): Promise<void>;
  /** It closes its listeners, and ends with its last connection. */
  finish(): Promise<void>;
  /** The running process cannot serve this table, and a new one may. */
  isOutdated?(table: ProxyTable): Promise<boolean>;
}

/** What the running proxy was started with. `kind` and `settings` are kept in started.json, and `until` in the file `lease`. */
interface Started {
  readonly kind: ProxyKind;
  readonly settings: Omit<ProxyTable["settings"], "virtual">;
  readonly until: number;
}

/** A slow host that starts its member and its agent too needs minutes. To end the proxy sooner would start it again for ever. */
const startMsMax = 300_000;
/** An interrupted start may go on for this long, so that a proxy which starts as usual serves while its agent restarts. */
const interruptedStartMs = 2_000;

const haproxyRemedy = "to install it: aether node check --only haproxy --fix";

/** A change of these settings needs a restart. A running proxy can take all others. */
function canTake({ kind, settings }: Started, wanted: Started["settings"]): boolean {
  const isSameKind = wanted.proxy === kind || wanted.proxy === "auto";
  return isSameKind && (["address", "ipv6", "httpPort", "httpsPort"] as const).every((key) => settings[key] === wanted[key]);
}

export class GuardedProxy implements ProxyProcess {
  readonly #folder: ProxyFolder;
  readonly #builtinCommand: readonly string[];
  /** Runs keepalived, if the entrances share a virtual address. */
  readonly #virtualAddress: VirtualAddressController;
  readonly #hashHelper: HashHelper;
  #started: (Started & { readonly program: ProxyProgram }) | null = null;
  #table: ProxyTable | null = null;

  /** It adopts the proxy that an earlier agent has started. */
  constructor(folder: ProxyFolder, builtinCommand: readonly string[]) {
    this.#folder = folder;
    this.#builtinCommand = builtinCommand;
    this.#virtualAddress = new VirtualAddressController(folder);
    this.#hashHelper = new HashHelper(folder, builtinCommand);
    if (!folder.runs("proxy")) return;
    const started = JSON.parse(folder.read("started.json")) as Omit<Started, "until">;
    this.#started = { ...started, until: 10 * Number(folder.read("lease")), program: this.#programOf(started.kind) };
  }

  running = (): ProxyKind | null => (this.#started !== null && this.#folder.runs("proxy") ? this.#started.kind : null);

  async start(table: ProxyTable, until: number, interruption?: AbortSignal): Promise<void> {
    const { virtual: _virtual, ...settings } = table.settings;
    const folder = this.#folder;
    await this.stop(0);
    const kind = settings.proxy === "auto" ? await findUndecidedProxy() : settings.proxy;
    if (kind === "builtin" && settings.proxyProtocol) throw new Error(`the PROXY protocol needs HAProxy; ${haproxyRemedy}`);
    const obstacle = kind === "haproxy" ? await haproxyObstacle() : null;
    if (obstacle !== null) throw new Error(`${obstacle}; ${haproxyRemedy}`);
    await this.#awaitPorts(settings);
    const program = this.#programOf(kind);
    const command = await program.prepare(table);
    folder.write("started.json", JSON.stringify({ kind, settings }));
    this.#started = { kind, settings, until: 0, program };
    // Write the lease first: the guard exits at once without one.
    this.renew(until);
    spawnGuarded(folder, { policy: "leased" }, command);
    await this.#awaitAnswer(program, interruption);
  }

  async #awaitAnswer(program: ProxyProgram, interruption: AbortSignal | undefined): Promise<void> {
    const folder = this.#folder;
    // The kill also ends a ping that hangs.
    const kill = () => signalGroup(folder.leaderOf("proxy"), "SIGKILL");
    let killTimer: NodeJS.Timeout | undefined;
    const listener = interruption && addAbortListener(interruption, () => (killTimer = setTimeout(kill, interruptedStartMs)));
    const isOver = async () => !folder.runs("proxy") || succeeds(program.ping());
    const isInTime = await waitUntil(isOver, startMsMax).finally(() => {
      listener?.[Symbol.dispose]();
      clearTimeout(killTimer);
    });
    if (!isInTime || !folder.runs("proxy"))
      throw new Error(`the proxy does not start: ${folder.lastWordsOf("proxy") || "it says nothing"}`);
  }

  renew(until: number): void {
    if (this.#started === null || until === this.#started.until) return;
    // A lease is never shortened, unless it was `forever`.
    if (until < this.#started.until && this.#started.until !== forever) return;
    this.#folder.write("lease", `${Math.floor(until / 10)}\n`);
    this.#started = { ...this.#started, until };
  }

  markFresh = (until: number): void => this.#virtualAddress.markFresh(until);

  async stop(graceMs: number): Promise<void> {
    if (graceMs > 0 && this.running() !== null) {
      await this.#folder.releaseAddress();
      await this.#program.finish().catch(() => undefined);
      await this.#folder.end("proxy", graceMs);
    }
    await this.#folder.clear();
    this.#started = null;
  }

  async apply(table: ProxyTable, interruption?: AbortSignal): Promise<readonly string[]> {
    const { virtual, ...settings } = table.settings;
    if (this.#started !== null && (!canTake(this.#started, settings) || (await this.#program.isOutdated?.(table)))) {
      const { until } = this.#started;
      await this.stop(answerMs / 2);
      await this.start(table, until, interruption);
    }
    this.#table = table;
    if (this.#started?.kind === "haproxy") await this.#hashHelper.follow(table);
    const faults = await this.#program.apply(table);
    return [...faults, ...(await this.#virtualAddress.keep(virtual))];
  }

  async draining(): ReturnType<Proxy["draining"]> {
    // The entrance polls this method, so this is where a helper that has ended is started again.
    await this.#virtualAddress.keep(this.#table?.settings.virtual);
    if (this.#started?.kind === "haproxy") await this.#hashHelper.keep();
    return this.#program.draining();
  }

  cut = async (cut: Cut): Promise<void> => this.#program.cut(cut);
  traffic = async (routings: readonly string[]): ReturnType<Proxy["traffic"]> => this.#program.traffic(routings);

  get #program(): ProxyProgram {
    if (this.#started === null) throw new Error("no proxy runs");
    return this.#started.program;
  }

  #programOf = (kind: ProxyKind): ProxyProgram =>
    kind === "haproxy" ? new Haproxy(this.#folder) : new BuiltinProxy(this.#folder, this.#builtinCommand);

  /** Waits until the ports are free. A proxy that was just killed may hold them for a moment. */
  async #awaitPorts({ address, httpPort, httpsPort }: Started["settings"]): Promise<void> {
    const obstacle = async () => (await obstacleAt(address, httpPort)) ?? obstacleAt(address, httpsPort);
    if (!(await waitUntil(async () => (await obstacle()) === null, 300)))
      throw new Error((await obstacle()) ?? "its ports are taken");
  }
}
