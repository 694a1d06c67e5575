/**
 * What the leader does at the vendor for one host's certificate (docs/internals/delivery.md). The order keeps a site up:
 *
 * 1. Read the certificate, or order or upload it. Its name follows from the row, so a repeat finds the same one.
 * 2. Attach it to the entrances' load balancers, but only once it is ready.
 * 3. Only then detach and delete the certificates that it replaces.
 */
import { hash, type X509Certificate } from "node:crypto";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import type { Certificates, CloudError, ManagedCertificate } from "@aether/cloud/internal/contract/provider";
import { givenFault } from "@aether/core/internal/delivery/certificate/given-fault";
import * as commands from "@aether/core/internal/delivery/cloud-certificate/commands";
import { awaitsHandover } from "@aether/core/internal/delivery/cloud-certificate/decide";
import type { Observed, Status } from "@aether/core/internal/delivery/cloud-certificate/events";
import {
  cloudCertificates,
  isKeptForHandover,
  tenantCertificatesMax,
  vendorIdsOf,
  type CloudCertificateRow,
} from "@aether/core/internal/delivery/cloud-certificate/state";
import { isHostOfOtherTenant } from "@aether/core/internal/delivery/routing/change";
import { isHttp, wildcardOver } from "@aether/core/internal/delivery/routing/plan";
import { routings } from "@aether/core/internal/delivery/routing/state";
import type { World } from "@aether/core/internal/kernel/world";
import { isHostGranted } from "@aether/core/internal/workloads/tenant/grants";
import type { Effect } from "effect/Effect";
import { make as redact } from "effect/Redacted";
import { inspectPem, normalPem } from "../../agent/delivery/ingress/pem.ts";
import { ask } from "../../cluster/provider/ask.ts";
import type { BalancerParts } from "./balancer.ts";

export interface CertificateParts extends Pick<BalancerParts, "cluster" | "world" | "submit" | "now"> {
  readonly certificates: Certificates & Required<Pick<Certificates, "attach" | "detach">>;
  /** Null if this member cannot read the secret. */
  readonly readSecret: (reference: string) => Promise<string | null>;
}

/** Ends a pass. Its message is recorded for the user. */
class Obstacle extends Error {}

/** A failed certificate is ordered again after this. Let's Encrypt, which Hetzner uses, allows five failures in an hour. */
const reorderMs = 3_600_000;

export class CertificateSteps {
  readonly #parts: CertificateParts;
  readonly #host: string;
  readonly #signal: AbortSignal;

  constructor(parts: CertificateParts, host: string, signal: AbortSignal) {
    this.#parts = parts;
    this.#host = host;
    this.#signal = signal;
  }

  /** Resolves with whether nothing is left to do. */
  async provide(row: CloudCertificateRow, balancers: readonly string[]): Promise<boolean> {
    const { submit, now } = this.#parts;
    let status: Status = { certificate: null, isAttached: false, ...row.status, request: row.request, fault: "" };
    try {
      const certificate = await this.#obtain(row);
      const isSameAsBefore = certificate.id === status.certificate?.id;
      status = { ...status, certificate, isAttached: isSameAsBefore && status.isAttached && certificate.state === "ready" };
      if (!isSameAsBefore) await this.#record(status);
      if (certificate.state === "ready") {
        status = { ...status, isAttached: false };
        await this.#attach(certificate.id, balancers);
        status = { ...status, isAttached: true };
      }
      await this.#releaseReplaced(status.isAttached);
    } catch (error) {
      if (!(error instanceof Obstacle)) throw error;
      status = { ...status, fault: error.message };
    }
    await this.#record(status);
    const hasFailed = status.certificate?.state === "failed" && status.certificate.request === row.request;
    if (hasFailed && now() >= row.requestedAt + reorderMs) await submit(commands.RequestCloudCertificate.of(this.#host, {}));
    return status.isAttached && status.fault === "";
  }

  /** For a host whose routes no longer ask for the cloud's certificate. Resolves with whether nothing is left to do. */
  async retire(row: CloudCertificateRow): Promise<boolean> {
    const { world, submit } = this.#parts;
    const status: Status = { certificate: null, isAttached: false, ...row.status, request: row.request, fault: "" };
    const isKept = isKeptForHandover(world, this.#host, row);
    try {
      const serving = isKept ? await this.#findFirstToEnd(row) : undefined;
      if (serving === undefined) {
        for (const id of vendorIdsOf(row))
          if (!(await this.#isInheritedForOthers(row, id))) await this.#delete(id, row.balancers);
        await submit(commands.DropCloudCertificate.of(this.#host, {}));
      } else await this.#record({ ...status, certificate: observe(serving, row.request) });
      return true;
    } catch (error) {
      if (!(error instanceof Obstacle)) throw error;
      await this.#record({ ...status, isAttached: isKept && status.isAttached, fault: error.message });
      return false;
    }
  }

  /**
   * An inherited certificate may serve hosts that have no row (stray-certificates.ts). Only such a one has further names in a row without an
   * upload, because an order names nothing but its host.
   */
  async #isInheritedForOthers({ upload }: CloudCertificateRow, id: string): Promise<boolean> {
    const { world } = this.#parts;
    const certificate = upload === null ? await this.#read(id) : null;
    if (certificate?.state !== "ready") return false;
    return certificate.domains
      .filter((domain) => domain !== this.#host)
      .flatMap((domain) => listRoutedHosts(world, domain))
      .some((host) => world.get(cloudCertificates, host) === undefined && awaitsHandover(world, host));
  }

  /** Any certificate of the row that is ready may be the one that visitors get, so the alert follows the earliest end. */
  async #findFirstToEnd(row: CloudCertificateRow): Promise<ManagedCertificate | undefined> {
    const ready: ManagedCertificate[] = [];
    for (const id of vendorIdsOf(row)) {
      const certificate = await this.#read(id);
      if (certificate?.state === "ready") ready.push(certificate);
    }
    return ready.toSorted((a, b) => (a.notAfter ?? 0) - (b.notAfter ?? 0))[0];
  }

  async #obtain(row: CloudCertificateRow): Promise<Observed> {
    const { cluster, certificates } = this.#parts;
    const { request, upload, attempt, status } = row;
    const known = status?.certificate?.request === request ? await this.#read(status.certificate.id) : null;
    if (known !== null) return observe(known, request);
    this.#checkTenantLimit(row);
    if (upload !== null) return observe(await this.#upload(row, upload.secret), request);
    // AWS derives its idempotency token from the labels. Without the request, it would answer with a certificate that was deleted.
    const labels = { ...clusterLabels(cluster), "aether-request": String(request) };
    const name = `aether-${digestOf(cluster, this.#host)}-${attempt}`;
    return observe(await this.#call("cannot order the certificate", certificates.ensure(name, [this.#host], labels)), request);
  }

  /** The rule that refuses such a route does not see the other services of the same blueprint. */
  #checkTenantLimit({ tenant, status }: CloudCertificateRow): void {
    if (tenant === null || status?.certificate != null) return;
    const rows = [...this.#parts.world.all(cloudCertificates)];
    if (rows.filter(({ row }) => row.tenant === tenant && row.status?.certificate != null).length >= tenantCertificatesMax)
      throw new Obstacle(`a tenant has at most ${tenantCertificatesMax} hosts with a cloud's certificate; use a wildcard host`);
  }

  /** The name follows from the chain, so hosts with the same secret share one upload. Hetzner refuses a second. */
  async #upload({ routing, tenant }: CloudCertificateRow, secret: string): Promise<ManagedCertificate> {
    const { cluster, certificates, readSecret, now, world } = this.#parts;
    const text = await readSecret(secret);
    if (text === null) throw new Obstacle(`the leader cannot read the secret ${secret}`);
    const pem = normalPem(text);
    const fault = givenFault(inspectPem(text, this.#host), this.#host, now());
    if ("fault" in pem || fault !== null) throw new Obstacle(`the certificate in ${secret} is not uploaded, since it ${fault}`);
    // AWS and Hetzner show a certificate to the visitors of all its names, and check no signature. So it could take another's site down.
    const isForeign = (name: string): boolean =>
      tenant !== null && (!isHostGranted(world, tenant, name) || isHostOfOtherTenant(world, routing, tenant, name));
    const foreign = dnsNamesOf(pem.leaf).find((name) => name !== this.#host && isForeign(name));
    if (foreign !== undefined)
      throw new Obstacle(
        `the certificate in ${secret} is not uploaded, since it also names ${foreign}, which is not the tenant's`,
      );
    const name = `aether-${digestOf(cluster, pem.chain)}`;
    const uploading = certificates.importPem(name, { chain: pem.chain, key: redact(pem.key) }, clusterLabels(cluster));
    return this.#call("cannot upload the certificate", uploading);
  }

  /** One load balancer that refuses does not keep the certificate from the others. One without TLS, as for TCP routes, needs none. */
  async #attach(id: string, balancers: readonly string[]): Promise<void> {
    const { certificates, submit } = this.#parts;
    if (balancers.length === 0) throw new Obstacle("no entrance names a load balancer; see: aether ingress open --help");
    const assigned = await submit(commands.AssignCloudCertificate.of(this.#host, { balancers }));
    if (!assigned.ok) throw new Obstacle(assigned.rejection.message);
    const refusals: CloudError[] = [];
    for (const balancer of balancers) {
      const asked = await ask(certificates.attach(id, balancer, this.#host), this.#signal);
      if (!asked.ok) refusals.push(asked.error);
    }
    const isOnAny = refusals.length < balancers.length;
    const faults = refusals.filter(({ _tag }) => !isOnAny || _tag !== "Unsupported").map(({ message }) => message);
    if (faults.length > 0) throw new Obstacle(`cannot attach the certificate: ${faults.join("; ")}`);
  }

  /** While the successor is not attached, only the certificates go that can serve nobody. */
  async #releaseReplaced(isSuccessorAttached: boolean): Promise<void> {
    const { world, submit } = this.#parts;
    const { replaced = [], balancers = [] } = world.get(cloudCertificates, this.#host)?.row ?? {};
    for (const vendorId of replaced) {
      if (!isSuccessorAttached && (await this.#read(vendorId))?.state === "ready") continue;
      await this.#delete(vendorId, balancers);
      await submit(commands.ReleaseCloudCertificate.of(this.#host, { vendorId }));
    }
  }

  /** An upload that another host shares stays, and goes with the last of them. */
  async #delete(id: string, balancers: readonly string[]): Promise<void> {
    const { world, certificates } = this.#parts;
    if (world.countBy(cloudCertificates, "vendorId", id) > 1) return;
    const what = `cannot delete the certificate ${id}, which is no longer needed`;
    for (const balancer of balancers) await this.#call(what, certificates.detach(id, balancer));
    await this.#call(what, certificates.delete(id));
  }

  /** Null if somebody has deleted it. */
  async #read(id: string): Promise<ManagedCertificate | null> {
    const asked = await ask(this.#parts.certificates.get(id), this.#signal);
    if (asked.ok) return asked.value;
    if (asked.error._tag === "NotFound") return null;
    throw new Obstacle(`cannot read the certificate: ${asked.error.message}`);
  }

  async #call<A>(failure: string, effect: Effect<A, CloudError>): Promise<A> {
    const asked = await ask(effect, this.#signal);
    if (asked.ok) return asked.value;
    throw new Obstacle(`${failure}: ${asked.error.message}`);
  }

  async #record(status: Status): Promise<void> {
    await this.#parts.submit(commands.RecordCloudCertificate.of(this.#host, status));
  }
}

/** The name itself, the wildcard above it, and the names that it covers as a wildcard. */
export function listRoutedHosts(world: World, domain: string): readonly string[] {
  const names = [domain, wildcardOver(domain)];
  return [...names.flatMap((name) => world.by(routings, "host", name)), ...world.by(routings, "wildcard", domain)]
    .flatMap(({ row }) => row.routing.routes.filter(isHttp).map(({ host }) => host))
    .filter((host) => names.includes(host) || wildcardOver(host) === domain);
}

/** A load balancer matches the common name too, where that is a host. Node escapes commas in a name, and omits an empty subject. */
function dnsNamesOf({ subjectAltName = "", subject = "" }: Partial<X509Certificate>): readonly string[] {
  const alternative = subjectAltName.split(", ").flatMap((entry) => (entry.startsWith("DNS:") ? entry.slice(4) : []));
  const common = [...subject.matchAll(/(?:^| \+ )CN=([\w*-]+\.[\w*.-]+)/gm)].map(([, name = ""]) => name);
  return [...alternative, ...common].map((name) => name.toLowerCase());
}

const digestOf = (cluster: string, subject: string): string => hash("sha256", `${cluster} ${subject}`).slice(0, 24);

export function observe({ ref, state, notAfter, challenge = [], problem = "" }: ManagedCertificate, request: number): Observed {
  return { id: ref, request, state, notAfter, records: challenge, problem: problem.replaceAll(/[^ -~]+/g, " ").slice(0, 300) };
}
