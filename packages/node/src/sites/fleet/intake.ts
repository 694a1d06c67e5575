/** A hub's member takes a site's summary. One that changes nothing stays in memory, and only a change goes into the log. */
import * as Schema from "effect/Schema";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { reject, type Command, type Rejection } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { RecordSiteConflict, RecordSiteSummary } from "@aether/core/internal/sites/fleet/commands";
import { asOfStatement, identityAfter, isFromSite, latestOf, orderOf } from "@aether/core/internal/sites/fleet/order";
import { clockSlackMs, freshMs, heartbeatMs, type HubAnswer } from "@aether/core/internal/sites/fleet/protocol";
import { siteReports, sites } from "@aether/core/internal/sites/fleet/state";
import { Envelope, readStatement, type Statement } from "@aether/core/internal/sites/fleet/statement";
import type { Heartbeats } from "./heartbeats.ts";

export interface IntakePorts {
  readonly store: { readonly world: World };
  readonly heartbeats: Heartbeats;
  readonly now: () => number;
  readonly hasLeader: () => boolean;
  /** The hub's CAs as PEM. */
  readonly ca: () => string;
  /** Resolves with null once it is committed. */
  readonly submit: (command: Command) => Promise<Rejection | null>;
}

/** A site may change so often in a row, and then once for each heartbeat. One that flaps must not fill the log. */
export const changesInBurst = 20;

const isEnvelope = Schema.is(Envelope);

export class Intake {
  readonly #ports: IntakePorts;
  /** Token buckets by site, each kept as the time at which it is full again. */
  readonly #fullAt = new Map<string, number>();

  constructor(ports: IntakePorts) {
    this.#ports = ports;
  }

  forget(site: string): void {
    this.#fullAt.delete(site);
  }

  async take(body: unknown): Promise<HubAnswer | Rejection> {
    const { store, now, ca } = this.#ports;
    if (!isEnvelope(body)) return reject("invalid", "this is no site's summary, or one of a newer release", "upgrade the hub");
    const statement = readStatement(body);
    if ("rejected" in statement) return statement;
    // A member that is cut off would keep sites for which the others then wait in vain.
    if (!this.#ports.hasLeader()) return reject("no_leader", "this member of the hub knows no leader", "");
    const { hubTime, site } = statement;
    // The same words for both, so that a stranger learns no site's name.
    if (!isFromSite(body, store.world.get(sites, site)?.row))
      return reject("forbidden", "the hub knows no site of this name and key", "see: aether site connect --help");
    if (hubTime === null) return reject("invalid", "an exported summary is no sign of life", "see: aether site import --help");
    const isStale = hubTime < now() - freshMs || hubTime > now() + clockSlackMs;
    const refusal = isStale ? null : await this.#takeFresh(body, statement);
    return refusal ?? { now: now(), ca: ca(), isStale };
  }

  async #takeFresh(envelope: Envelope, statement: Statement): Promise<Rejection | null> {
    const { store, heartbeats, submit } = this.#ports;
    const { site: name, position } = statement;
    const site = store.world.get(sites, name);
    const row = store.world.get(siteReports, name)?.row;
    const now = this.#ports.now();
    if (site === undefined) return null;
    const order = orderOf(site.row, latestOf(store.world, name, heartbeats.of(name)), statement);
    if (order.is === "conflict") {
      if (row?.conflict === null) await submit(RecordSiteConflict.of(name, { why: order.why, trustedAt: site.index }));
      return reject("conflict", `the hub doubts this site: ${order.why}`, "see: aether site connect --help");
    }
    if (order.is === "old") return null;
    const isAsKnown = row?.via === "network" && !row.isSilent && isSameJson(row.summary, statement.summary);
    if (isAsKnown && isSameJson(site.row, identityAfter(site.row, statement))) {
      heartbeats.note({ site: name, trustedAt: site.index, position, asOf: asOfStatement(statement, now), receivedAt: now });
      return null;
    }
    const fullAt = Math.max(this.#fullAt.get(name) ?? 0, now) + heartbeatMs;
    if (fullAt - now > changesInBurst * heartbeatMs) return reject("too_many", "this site's summary changes too often", "");
    this.#fullAt.set(name, fullAt);
    return submit(RecordSiteSummary.of(name, { envelope }));
  }
}
