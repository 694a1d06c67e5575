/**
 * A member's part in a rotation of the cluster's CA: it follows the row's phases, hands the new key to members that lack it, and gives
 * receipts.
 *
 * The phases are distributing, reissuing (the new CA signs), switching (members show its certificates) and retiring (the old CA is no
 * longer trusted). A holder is a member, an agent or a person that must follow, and its receipt says that it has done its part in a phase.
 * A pin is the hash that identifies a CA.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import { members } from "@aether/core/internal/cluster/member/state";
import { isPersonRole } from "@aether/core/internal/kernel/person";
import { operatorOf } from "@aether/core/internal/cluster/cluster/access";
import { AbandonRotation, RecordRotationReceipt } from "@aether/core/internal/identity/rotation/commands";
import { memberHolders } from "@aether/core/internal/identity/rotation/holders";
import { rotationRoutes } from "@aether/core/internal/identity/rotation/routes";
import {
  hasReceipt,
  holderId,
  isBeyondReach,
  lastRotation,
  rotationId,
  rotations,
  type RotationRow,
} from "@aether/core/internal/identity/rotation/state";
import { authoritiesHeader, phaseRoles, isRunning } from "@aether/core/internal/identity/rotation/transitions";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { EventStore } from "@aether/store/internal/types";
import type { Gateway } from "../../cluster/gateway/gateway.ts";
import { caPin, casIn, issuerIn } from "../../base/pki/ca-bundle.ts";
import { identityOf } from "../../base/pki/guard.ts";
import type { MemberCertificate } from "../../base/pki/member-certificate.ts";
import type { PeerHttp } from "../../cluster/member/peer-http.ts";
import type { Log } from "../../base/process/log.ts";

export interface RotationParts {
  readonly node: string;
  readonly member: number;
  readonly store: Pick<EventStore, "world" | "onApplied">;
  readonly gateway: Pick<Gateway, "settle">;
  readonly tls: MemberCertificate;
  readonly http: Pick<PeerHttp, "ask">;
  /** Where this member dials another. */
  readonly addressOf: (member: number) => string | undefined;
  readonly log: Log;
}

const againMs = 1_000;
const askMs = 3_000;
/** For requests that are under way on connections of the old CA. */
const graceMs = 2_000;

export class RotationService {
  readonly #parts: RotationParts;
  readonly #unsubscribe: () => void;
  /** Receipts and keys on their way, by holder. */
  readonly #sending = new Set<string>();
  readonly #issuers = new WeakMap<object, string | null>();
  /** The row whose phase this member is in. */
  #followed: RotationRow | undefined;
  #timer: NodeJS.Timeout | undefined;
  #turn: Promise<void> = Promise.resolve();
  /** The number of the rotation in which the connections of the old CA have been closed. */
  #connectionsClosedFor = 0;
  #fault = "";
  #stopped = false;

  constructor(parts: RotationParts) {
    this.#parts = parts;
    // `changed` is null after a snapshot, when any row may have changed.
    this.#unsubscribe = parts.store.onApplied(
      (changed) => changed?.has(`${rotations.name}/${rotationId}`) !== false && this.wake(),
    );
    this.wake();
  }

  get followed(): RotationRow | undefined {
    return this.#followed;
  }

  stop(): void {
    this.#stopped = true;
    this.#unsubscribe();
    clearTimeout(this.#timer);
  }

  wake(): void {
    this.#turn = this.#turn.then(() => this.#pass());
  }

  /** Brings the member's certificates to the row that it has applied. Rejects with why they cannot be. */
  async follow(): Promise<RotationRow | undefined> {
    const row = lastRotation(this.#parts.store.world);
    if (row === undefined || !(await this.#parts.tls.follow(row))) return undefined;
    if (this.#followed?.phase !== row.phase && isRunning(row.phase)) this.#parts.log.info("rotation", { phase: row.phase });
    return (this.#followed = row);
  }

  /** Tells a client which CAs count, and notes a person who has come with a certificate of the new one. */
  onRequest({ socket }: IncomingMessage, res: ServerResponse): void {
    const row = this.#followed;
    if (row === undefined) return;
    const { signs } = phaseRoles[row.phase];
    const bothCount = isRunning(row.phase) && signs === "next" && row.phase !== "retiring";
    const pins = bothCount ? [row.next, row.previous] : [row[signs]];
    res.setHeader(authoritiesHeader, pins.map(({ pin }) => pin).join(","));
    if (!isRunning(row.phase) || signs === "previous") return;
    const hasNewCertificate = this.#issuerOf(socket as TLSSocket, row) === row.next.pin;
    if (!hasNewCertificate && row.phase === "retiring") res.setHeader("connection", "close");
    // Only a person's current certificate, which is known by its serial number (`issue`), gives a receipt.
    const { role, name, issue = 0 } = identityOf(socket);
    const isReissuedPerson = hasNewCertificate && row.phase === "reissuing" && isPersonRole(role);
    if (isReissuedPerson && operatorOf(this.#parts.store.world, name)?.issue === issue)
      this.record(row, holderId("person", name), issue);
  }

  /**
   * Records a receipt that is missing. After a failure the next call tries again. `incarnation` is a member's number or a person's issue: a
   * receipt counts only as long as that stays the same.
   */
  record(row: RotationRow, id: string, incarnation: number): void {
    const { store, gateway, node } = this.#parts;
    if (hasReceipt(store.world, row, id, incarnation)) return;
    const command = RecordRotationReceipt.of(id, { number: row.number, phase: row.phase, incarnation });
    this.#send(`${row.phase} ${id}`, () =>
      gateway.settle({ command, actor: { name: node, role: "member" }, request: null }, askMs),
    );
  }

  async #pass(): Promise<void> {
    clearTimeout(this.#timer);
    if (this.#stopped) return;
    try {
      const row = await this.follow();
      if (row !== undefined && isRunning(row.phase)) await this.#doDuties(row);
      if (row === undefined) this.#abandonIfStuck();
      this.#fault = "";
    } catch (error) {
      const why = errorText(error);
      if (why !== this.#fault) this.#parts.log.error("rotation-failed", { why, next: "it is tried again every second" });
      this.#fault = why;
    }
    const phase = lastRotation(this.#parts.store.world)?.phase;
    if (!this.#stopped && (this.#fault !== "" || (phase !== undefined && isRunning(phase))))
      this.#timer = setTimeout(() => this.wake(), againMs).unref();
  }

  /** Abandons a rotation that this member cannot follow, as after a recovery on a computer that lacks the cluster's secret. */
  #abandonIfStuck(): void {
    const { store, tls, gateway, node } = this.#parts;
    const row = lastRotation(store.world);
    const pin = caPin(tls.ca);
    if (row === undefined || tls.nextKey !== null || !isBeyondReach(row, pin)) return;
    const command = AbandonRotation.of(rotationId, { number: row.number, pin });
    this.#send("abandon", () => gateway.settle({ command, actor: { name: node, role: "member" }, request: null }, askMs));
  }

  async #doDuties(row: RotationRow): Promise<void> {
    const { tls, node, member } = this.#parts;
    this.#handOn(row);
    if (row.phase === "retiring" && this.#connectionsClosedFor !== row.number) {
      await sleep(graceMs, undefined, { ref: false });
      await tls.connections.closeUntrusted();
      this.#connectionsClosedFor = row.number;
    }
    if (!this.#stopped) this.record(row, holderId("member", node), member);
  }

  /** Pushes the new key to the members' addresses in the log. It is never served on request: whoever has the old secret can pose as a member. */
  #handOn(row: RotationRow): void {
    const { store, tls, http, node, addressOf, log } = this.#parts;
    const { nextKey } = tls;
    if (nextKey === null) return;
    for (const { name } of memberHolders(store.world, row)) {
      const address = name === node ? undefined : addressOf(store.world.get(members, name)?.row.member ?? 0);
      if (address === undefined) continue;
      this.#send(`key ${name}`, async () => {
        const reply = await http.ask("POST", address, rotationRoutes.routes.key.path, askMs, nextKey);
        if (reply.ok && reply.status === 409) log.warn("rotation-key-refused", { member: name, why: JSON.stringify(reply.body) });
      });
    }
  }

  /** Does nothing while the same thing is still on its way. */
  #send(what: string, send: () => Promise<unknown>): void {
    if (this.#sending.has(what)) return;
    this.#sending.add(what);
    void send().finally(() => this.#sending.delete(what));
  }

  /** The new CA's pin if that has signed the peer's certificate. */
  #issuerOf(socket: TLSSocket, row: RotationRow): string | null {
    if (!this.#issuers.has(socket)) {
      const shown = socket.getPeerX509Certificate();
      const issuer = shown && issuerIn(casIn(row.next.certificate), shown);
      this.#issuers.set(socket, issuer === undefined ? null : caPin(issuer));
    }
    return this.#issuers.get(socket) ?? null;
  }
}
