/**
 * The life of one daemon: it opens its folder or waits for one, passes the rejoin check, runs a member, and ends. What it
 * is doing at any time is its phase; the HTTPS server is open from the first moment to the last.
 *
 * The rejoin check asks the other members whether this disk has lost entries that it once acknowledged. A folder that fails it, or is
 * damaged, is retired: it is moved aside, and the node joins again under a new member number.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Redacted } from "effect/Redacted";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import type { EventStore } from "@aether/store/internal/types";
import { MemberConfiguration } from "../cluster/configuration/member-configuration.ts";
import { makeRefusalLedger, type RefusalLedger } from "../cluster/gateway/refusals.ts";
import { MemberCertificate } from "../base/pki/member-certificate.ts";
import { Revocations } from "../base/pki/revocations.ts";
import { clientTls, type TlsMaterial } from "../base/pki/tls.ts";
import { makeAddressBook, routeVia, type AddressBook } from "../cluster/member/address-book.ts";
import { ClusterClock } from "../cluster/member/cluster-clock.ts";
import { readPeerAddresses } from "../cluster/member/peer-addresses.ts";
import { makePeerHttp, type PeerHttp } from "../cluster/member/peer-http.ts";
import { evaluateClocks, type HeardStatus } from "../cluster/member/peer-status.ts";
import { openWatermarks, type Watermarks } from "../cluster/member/watermarks.ts";
import { exitCodes, type ExitCode } from "../base/process/exit-codes.ts";
import type { LogTail } from "../base/process/log-tail.ts";
import type { Log } from "../base/process/log.ts";
import { MemberReleases } from "../cluster/upgrade/member-releases.ts";
import type { Router } from "../cluster/server/router.ts";
import type { BootstrapRequest } from "./bootstrap.ts";
import { reportFatal } from "./fatal-report.ts";
import { openFolder } from "./folder.ts";
import { Formatter } from "./formatter.ts";
import { openMember, type Usable } from "./open-member.ts";
import { Lifecycle, type Phase } from "./phase.ts";
import { startServices } from "./services.ts";

export interface AetherdParts {
  readonly configuration: NodeFile;
  readonly tls: TlsMaterial;
  /** The access token of the backups' git remote. */
  readonly remoteToken: Redacted | null;
  /** Where the configuration lies; null when the environment held it. */
  readonly path: string | null;
  readonly log: Log;
  /** The newest lines of that log. */
  readonly logTail: LogTail;
  /** Ends the process at once; must not return. */
  readonly exit: (code: ExitCode) => never;
  /** An orderly end that takes longer is given up. Default: 10 s. */
  readonly endingMs?: number;
}

export interface Ending {
  readonly code: ExitCode;
  readonly why: string;
}

const endingDefaultMs = 10_000;

/** Reads what lies beside the log in the data folder. The daemon does nothing until live() is called. */
export async function prepareAetherd(p: AetherdParts): Promise<Aetherd> {
  const { dataDir, cluster, advertise, seeds } = p.configuration;
  const watermarks = await openWatermarks(join(dataDir, "floors.json"), cluster.id);
  const book = makeAddressBook(advertise, seeds, await readPeerAddresses(dataDir, cluster.id));
  const daemon = new Aetherd(p, watermarks, book);
  await daemon.releases.load();
  return daemon;
}

export class Aetherd {
  readonly configuration: NodeFile;
  readonly tls: MemberCertificate;
  readonly revocations = new Revocations();
  /** The part of the configuration that the cluster can change. */
  readonly settings: MemberConfiguration;
  readonly log: Log;
  readonly logTail: LogTail;
  /** How often, and how long in all, the event loop stood still. */
  readonly stalls = { count: 0, ms: 0 };
  readonly http: PeerHttp;
  readonly refusals: RefusalLedger = makeRefusalLedger();
  /** What entries are dated by. */
  readonly clock = new ClusterClock();
  /** For each other member, the highest index and term that it is known to have stored. Its rejoin check compares its disk with them. */
  readonly watermarks: Watermarks;
  /** Where the other members listen. */
  readonly book: AddressBook;
  readonly releases: MemberReleases;
  /** Where this node dials for an address that a member advertises. */
  readonly dialAt: (address: string) => string;
  /** Resolves when the daemon has ended, everything closed. */
  readonly ended: Promise<Ending>;
  /** Set when the server opens. The dashboard hands it the requests of browsers. */
  router: Router | null = null;
  readonly #exit: AetherdParts["exit"];
  readonly #endingMs: number;
  readonly #lifecycle = new Lifecycle();
  readonly #formatter = new Formatter(this, this.#lifecycle);
  #finish: (e: Ending) => void = () => undefined;

  constructor(p: AetherdParts, watermarks: Watermarks, book: AddressBook) {
    this.configuration = p.configuration;
    this.tls = new MemberCertificate(p.tls, p.configuration, p.log);
    this.settings = new MemberConfiguration({ file: p.configuration, path: p.path, token: p.remoteToken, log: p.log });
    this.log = p.log;
    this.logTail = p.logTail;
    this.#exit = p.exit;
    this.#endingMs = p.endingMs ?? endingDefaultMs;
    this.watermarks = watermarks;
    this.book = book;
    this.releases = new MemberReleases(p.configuration.dataDir, p.log);
    this.dialAt = (address) =>
      routeVia({ ...(this.settings.routes ?? p.configuration.routes), ...p.configuration.routeOverrides })(address);
    this.http = makePeerHttp(clientTls(this.tls, { clusterId: p.configuration.cluster.id }), this.dialAt);
    this.ended = new Promise((resolve) => (this.#finish = resolve));
  }

  get phase(): Phase {
    return this.#lifecycle.phase;
  }

  /**
   * Resolves when a member runs, or the daemon is ending; `ended` tells of the end. Call once, after the server is open. Rejects when the
   * folder cannot be used at all.
   */
  async live(): Promise<void> {
    const { dataDir, cluster, node } = this.configuration;
    while (!this.#lifecycle.isEnding) {
      const found = await openFolder(dataDir, cluster.id, node.member, this.watermarks);
      if (found.v === "unformatted") await this.#formatter.waitForFolder();
      else if (found.v === "unusable") await this.#formatter.retire(found.verdict, found.detail);
      else if (await this.#run(found)) return;
    }
  }

  /** Ends the daemon in order: leadership handed over, rows flushed, files closed. Later calls change nothing. */
  async end(code: ExitCode, why: string): Promise<void> {
    if (this.#lifecycle.isEnding) return;
    this.#lifecycle.isEnding = true;
    this.log.info("ending", { code, why });
    this.#lifecycle.wake();
    const inOrder = await Promise.race([this.#close(code), sleep(this.#endingMs, false, { ref: false })]);
    if (!inOrder) this.log.warn("ending", { why: `not in order within ${this.#endingMs} ms: what hangs is left as it is` });
    this.#lifecycle.phase = { kind: "ended", why };
    this.http.close();
    this.#finish({ code, why });
  }

  /** Resolves true when all is closed. A disk that hangs keeps it waiting for ever. */
  async #close(code: ExitCode): Promise<true> {
    const phase = this.#lifecycle.phase;
    const handsOverLeadership = code === exitCodes.done || code === exitCodes.restart;
    if (phase.kind === "running") await phase.services.stop(handsOverLeadership);
    await this.watermarks.save();
    return true;
  }

  /** Nothing can be trusted any more: the last line of the log says why, and the process is gone. Never returns. */
  readonly fatal = (error: Error): never => {
    this.log.error("fatal", { ...reportFatal(error, this.configuration.dataDir) });
    return this.#exit(exitCodes.fatal);
  };

  /**
   * POST /v1/bootstrap. Resolves with whether it was this call that formatted the folder. `isIssued`: the caller's certificate is from a
   * member, and not from the cluster secret.
   */
  bootstrap(request: BootstrapRequest, isIssued = false): ReturnType<Formatter["bootstrap"]> {
    return this.#formatter.bootstrap(request, isIssued);
  }

  /** Starts the member. False when the folder failed the rejoin check and was retired, so that `live` must look for a folder again. */
  async #run(found: Usable): Promise<boolean> {
    const { verdict, storage, member } = found;
    const started = await openMember(this, this.#lifecycle, found);
    if ("refused" in started) {
      await storage.close();
      if (!this.#lifecycle.isEnding) await this.#formatter.retire("lost-belowFloor", started.refused);
      return this.#lifecycle.isEnding;
    }
    this.#lifecycle.phase = { kind: "running", services: startServices(this, started) };
    this.log.info("running", { member, applied: started.store.applied, last: verdict.boot.last.index });
    return true;
  }

  /** Where this node reaches a member; undefined while nothing says where it is. */
  dialAddressOf(store: EventStore, member: number): string | undefined {
    const address = this.book.addressOf(store.world, member);
    return address === undefined ? undefined : this.dialAt(address);
  }

  /** Members say themselves where they listen: one that moved while it was down is in no row yet. */
  heardAddress(store: EventStore, member: number, address: string | undefined): void {
    if (member === 0 || address === undefined || !this.book.heard(store.world, member, address)) return;
    this.log.info("peer-moved", { peer: member, to: address });
    if (this.#lifecycle.phase.kind === "running") this.#lifecycle.phase.services.member.driver.refreshPeers();
  }

  /** What the others say of themselves: where they are, and what their clocks show. */
  heard(store: EventStore, self: number, statuses: readonly HeardStatus[]): void {
    for (const { member, address } of statuses) this.heardAddress(store, member, address);
    evaluateClocks(this.clock, store, self, statuses);
  }
}
