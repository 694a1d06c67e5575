/**
 * The leader obtains and renews the certificates of hosts, once for all entrances. Keys leave it only as sealed secrets. A certificate's
 * source is an ACME server, the cluster's own CA, or a secret that an operator keeps, which is left alone here.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { chooseChallenge, type ChallengeChoice } from "@aether/core/internal/delivery/certificate/challenge-choice";
import {
  acmeId,
  FailCertificate,
  PublishChallenge,
  RecordAcmeAccount,
  RecordCertificate,
} from "@aether/core/internal/delivery/certificate/commands";
import { hostCharsMax } from "@aether/core/internal/delivery/certificate/decide";
import {
  acmeAccountPath,
  acmeServers,
  certificates,
  type CertificateRow,
} from "@aether/core/internal/delivery/certificate/state";
import { isPostdated, renewalAt } from "@aether/core/internal/delivery/certificate/renewal";
import { challengeTopic } from "@aether/core/internal/delivery/certificate/view";
import { shownEntrances } from "@aether/core/internal/delivery/ingress/routes";
import type { Command } from "@aether/core/internal/kernel/command";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { inspectPem, normalPem } from "../../agent/delivery/ingress/pem.ts";
import type { ClusterCa } from "../../base/pki/cluster-ca.ts";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import type { Keyring } from "../../workloads/secrets/keyring.ts";
import { seal, unseal } from "../../workloads/secrets/seal.ts";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";
import type { AcmeRefused } from "./acme.ts";
import { ChallengeRecords } from "./challenge-records.ts";
import { makeKey } from "../../agent/link/keys.ts";

export interface CertificatePorts {
  readonly keyring: Keyring;
  readonly authority: () => Promise<Pick<ClusterCa, "issueEdge">>;
  readonly askAgents: (question: Question) => Promise<readonly Reply[]>;
  /** The text of `${secrets:dns/…}`. */
  readonly readZoneKey?: (reference: string) => Promise<string>;
}

const atOnce = 4;
const clusterDays = 90;
const orderMs = 180_000;
const publishMs = 20_000;
/** After a record could not be removed. */
const removalRetryMs = 60_000;
const pollMs = 3_600_000;
/** After any attempt, so that an issuer of very short certificates is not asked without pause. */
const restMs = 1_000;
/** Between two questions for the time of a renewal: what Let's Encrypt's Retry-After says. */
const adviceMs = 6 * 3_600_000;

/** What an ACME server has said about when to renew a certificate (RFC 9773), and when it is asked again. */
interface Advice {
  /** The revision of the certificate's row that the advice is about. */
  readonly revision: number;
  readonly askAt: number;
  readonly renewAt: number | undefined;
}

export const certificateIssuer = (p: CertificatePorts): NodeController => ({
  name: "issue-certificates",
  start: (context) => new Issuer(p, context),
});

class Issuer implements Reconciler {
  readonly #ports: CertificatePorts;
  readonly #context: ControllerContext;
  readonly #stopping = new AbortController();
  /** By host. */
  readonly #running = new Map<string, Promise<void>>();
  /** By host. A new leader asks again. */
  readonly #advice = new Map<string, Advice>();
  readonly #records: ChallengeRecords;
  /** When to try again to remove a host's records. */
  readonly #removalAt = new Map<string, number>();

  constructor(ports: CertificatePorts, context: ControllerContext) {
    const { readZoneKey = () => Promise.reject(new Error("this member reads no keys of zones")) } = ports;
    this.#records = new ChallengeRecords({ world: context.world, submit: (command) => this.#submit(command), readZoneKey });
    this.#ports = ports;
    this.#context = context;
  }

  async reconcile(_wakeup: unknown, now: number): Promise<readonly Command[]> {
    const { world, wakeIn } = this.#context;
    for (const host of this.#advice.keys()) if (world.get(certificates, host) === undefined) this.#advice.delete(host);
    this.#removeRecords(now);
    if (world.count(certificates) === 0) return [];
    const keyId = (await this.#ports.keyring())[0].id;
    // The name of each source's present issuer. `renewalAt` compares it with the one that issued the certificate.
    const issuers = { cluster: `cluster ${keyId}`, acme: world.get(acmeServers, acmeId)?.row.directory ?? "" };
    for (const { id: host, row } of world.all(certificates)) {
      const { source } = row;
      if (source === "secret" || row.retiredAt !== undefined || this.#running.has(host)) continue;
      const advice = this.#adviceFor(host, row);
      const renewAt = renewalAt(row, issuers[source], isPostdated(row, now) ? 0 : advice.renewAt);
      const askAt = row.issued?.issuer === issuers.acme ? advice.askAt : Infinity;
      const waitMs = Math.min(renewAt, askAt) - now;
      if (waitMs > 0) wakeIn(Math.min(waitMs, pollMs));
      if (waitMs > 0 || this.#running.size >= atOnce) continue;
      const work =
        renewAt <= now ? this.#attempt(host, { ...row, source }, issuers[source], now) : this.#askAdvice(host, row, now);
      this.#track(host, work);
    }
    return [];
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#running.values());
  }

  #track(host: string, work: Promise<void>): void {
    const tracked = work.finally(() => {
      this.#running.delete(host);
      this.#context.wake();
    });
    this.#running.set(host, tracked);
  }

  /**
   * Removes the TXT records of hosts that have no order under way. It counts as that host's work, because the next order may get the same
   * challenge again, and must not lose its record.
   */
  #removeRecords(now: number): void {
    const hosts = this.#records.hosts();
    for (const host of this.#removalAt.keys()) if (!hosts.has(host)) this.#removalAt.delete(host);
    for (const host of hosts) {
      const waitMs = (this.#removalAt.get(host) ?? 0) - now;
      if (waitMs > 0) this.#context.wakeIn(waitMs);
      if (waitMs > 0 || this.#running.has(host) || this.#running.size >= atOnce) continue;
      const retry = (): void => void this.#removalAt.set(host, now + removalRetryMs);
      this.#track(host, this.#records.removeAll(host, this.#stopping.signal).catch(retry));
    }
  }

  #adviceFor(host: string, { revision, issued }: CertificateRow): Advice {
    const known = this.#advice.get(host);
    return known?.revision === revision ? known : { revision, askAt: (issued?.notBefore ?? 0) + adviceMs, renewAt: undefined };
  }

  /** Asks the ACME server when to renew. A failure is not recorded: the last advice stays, and without any `renewalAt` goes by the lifetime. */
  async #askAdvice(host: string, row: CertificateRow, now: number): Promise<void> {
    const renewAt = await this.#fetchAdvice(row.secret, this.#stopping.signal).catch(() => this.#adviceFor(host, row).renewAt);
    this.#advice.set(host, { revision: row.revision, askAt: now + adviceMs, renewAt });
  }

  /** When the ACME server wants the secret's certificate renewed. Undefined if it gives no advice. */
  async #fetchAdvice(secret: string, signal: AbortSignal): Promise<number | undefined> {
    const server = this.#context.world.get(acmeServers, acmeId)?.row;
    const id = await this.#certificateId(secret);
    const { fetchRenewalTime } = await import("./renewal-advice.ts");
    return server === undefined || id === undefined ? undefined : fetchRenewalTime(server, id, signal);
  }

  async #certificateId(secret: string): Promise<string | undefined> {
    const [{ computeCertificateId }, pem] = await Promise.all([import("./renewal-advice.ts"), this.#readSecret(secret)]);
    return pem === undefined ? undefined : computeCertificateId(pem).catch(() => undefined);
  }

  /** Obtains one certificate, and records either it or the failure. */
  async #attempt(
    host: string,
    { source, secret, issued, tenant, isOrdered }: CertificateRow & { readonly source: "cluster" | "acme" },
    issuer: string,
    now: number,
  ): Promise<void> {
    const choice = chooseChallenge(this.#context.world, host, tenant);
    const limitMs = orderMs + (choice.kind === "dns" ? choice.zone.propagationMs : 0);
    const signal = AbortSignal.any([this.#stopping.signal, AbortSignal.timeout(limitMs)]);
    try {
      if (host.length > hostCharsMax) throw new Error(`the host has more than ${hostCharsMax} characters`);
      const replaces = source === "acme" && issued?.issuer === issuer ? await this.#certificateId(secret) : undefined;
      // A tenant that may not order a certificate for the host gets none from a backup either.
      const mayReuse = source === "acme" && issued === null && !isOrdered && choice.kind !== "none";
      const restored = mayReuse ? await this.#findRestored(host, secret, now, signal) : undefined;
      const obtain = () => (source === "acme" ? this.#fromAcme(host, choice, replaces, signal) : this.#fromCluster(host));
      const pem = normalPem(restored ?? (await obtain()));
      if ("fault" in pem) throw new Error(`what was issued is unusable: ${pem.fault}`);
      const notBefore = Date.parse(pem.leaf.validFrom);
      const notAfter = Date.parse(pem.leaf.validTo);
      const sealed = seal((await this.#ports.keyring())[0], secret, Buffer.from(pem.chain + pem.key));
      await this.#submit(RecordCertificate.of(host, { source, issuer, notBefore, notAfter, sealed }));
    } catch (error) {
      const message = signal.aborted ? "the issuer has not finished in time" : errorText(error);
      const { retryAfterMs = 0 } = error as Partial<AcmeRefused>;
      await this.#context.submit(FailCertificate.of(host, { issuer, message, ...(retryAfterMs > 0 && { retryAfterMs }) }));
    }
    await sleep(restMs, undefined, { signal: this.#stopping.signal }).catch(() => undefined);
  }

  /**
   * The certificate that a backup has brought, if it can go on serving. An order would count against the server's rate limits, and fails
   * until the host's DNS points at the new entrances. A backup does not name the issuer, which may have been a staging server, so the
   * present server must know the certificate.
   */
  async #findRestored(host: string, secret: string, now: number, signal: AbortSignal): Promise<string | undefined> {
    const pem = await this.#readSecret(secret);
    if (pem === undefined) return undefined;
    const inspection = inspectPem(pem, host);
    if (inspection.kind !== "read" || !inspection.coversHost || inspection.notAfter <= now) return undefined;
    const renewAt = await this.#fetchAdvice(secret, signal).catch(() => undefined);
    return renewAt === undefined ? undefined : pem;
  }

  async #fromCluster(host: string): Promise<string> {
    const { certificate, key } = await (await this.#ports.authority()).issueEdge([host], clusterDays);
    return `${certificate}\n${key}`;
  }

  async #fromAcme(host: string, choice: ChallengeChoice, replaces: string | undefined, signal: AbortSignal): Promise<string> {
    const server = this.#context.world.get(acmeServers, acmeId)?.row;
    if (server === undefined) throw new Error("no ACME server is named; see: aether ingress tls acme --help");
    if (choice.kind === "none") throw new Error(choice.why);
    const [{ obtainCertificate }, accountKey] = await Promise.all([import("./acme.ts"), this.#accountKey()]);
    const publish = async (challenge: { readonly token: string; readonly answer: string }): Promise<void> => {
      if (choice.kind === "dns") return this.#records.publish(host, choice, challenge.answer, signal);
      await this.#submit(PublishChallenge.of(host, { challenge }));
      await this.#awaitEntrances(challenge.token, signal);
    };
    return obtainCertificate({ server, accountKey, host, replaces, challengeType: `${choice.kind}-01`, publish, signal });
  }

  /** Waits until every serving entrance has the challenge, because the ACME server may connect to any of them. */
  async #awaitEntrances(token: string, signal: AbortSignal): Promise<void> {
    for (const end = performance.now() + publishMs; ; await sleep(200, undefined, { signal })) {
      const names = shownEntrances(this.#context.world).flatMap(({ node, state }) => (state === "serving" ? [node] : []));
      const replies =
        names.length === 0 ? [] : await this.#ports.askAgents({ names, topic: challengeTopic, body: token, withinMs: 2_000 });
      const late = names.filter((node) => !replies.some(({ name, body }) => name === node && body === true));
      if (names.length > 0 && late.length === 0) return;
      if (performance.now() >= end)
        throw new Error(names.length === 0 ? "no entrance serves" : `${late.join(", ")} did not take the challenge`);
    }
  }

  /** The key of the ACME account. It is made at the first use, and kept as a sealed secret. */
  async #accountKey(): Promise<string> {
    const { world } = this.#context;
    const keys = await this.#ports.keyring();
    if (sealedAt(world, acmeAccountPath) === undefined) {
      await this.#submit(RecordAcmeAccount.of(acmeId, { sealed: seal(keys[0], acmeAccountPath, Buffer.from(makeKey())) }));
    }
    const value = await this.#readSecret(acmeAccountPath);
    if (!value) throw new Error(`the account's key cannot be read; for a new account: aether secret remove ${acmeAccountPath}`);
    return value;
  }

  async #readSecret(path: string): Promise<string | undefined> {
    const keys = await this.#ports.keyring();
    const sealed = sealedAt(this.#context.world, path);
    const key = keys.find(({ id }) => id === sealed?.keyId);
    return (sealed && key && unseal(key, path, sealed))?.toString();
  }

  async #submit(command: Command): Promise<void> {
    const answer = await this.#context.submit(command);
    if (!answer.ok) throw new Error(answer.rejection.message);
  }
}
