/**
 * Certificates for Hetzner's load balancers. Hetzner gets and renews them from Let's Encrypt, but only for zones in its own DNS, where it
 * sets the records itself. For any other domain a certificate must be uploaded.
 */
import { asEffect, failedAs } from "../contract/failure.ts";
import { domainsFault, isFresh, sameDomains } from "../contract/certificate-checks.ts";
import { carries, labelFault } from "../contract/labels.ts";
import type { Certificates, ManagedCertificate } from "../contract/provider.ts";
import type { CertificateOrder, CertificateUpload, HetznerApi } from "./api.ts";
import { fault } from "./failure.ts";
import type { HetznerCertificate } from "./shapes.ts";

export interface CertificateParts {
  readonly api: HetznerApi;
  /** Unix milliseconds. */
  readonly now: () => number;
}

export function makeCertificates(parts: CertificateParts): Certificates {
  const { api } = parts;
  return {
    ensure: (name, domains, labels) =>
      asEffect(async (signal) => {
        const op = `ensure certificate ${name}`;
        const wrong = labelFault(labels) ?? domainsFault(domains);
        if (wrong !== null) throw fault({ _tag: "Invalid", op, message: wrong });
        const isGood = goodFor(domains, op, parts.now);
        const known = (await api.certificates(name, signal))[0];
        if (known !== undefined && isGood(known)) return describe(known);
        if (known !== undefined) throw taken(op, `${known.name} was uploaded, and is about to end`);
        return create(api, { name, domains, labels }, signal, (now) => {
          if (isGood(now)) return describe(now);
          throw taken(op, `${now.name} was put there by somebody else`);
        });
      }),
    importPem: (name, { chain, key }, labels) =>
      asEffect(async (signal) => {
        const op = `import certificate ${name}`;
        const wrong = labelFault(labels);
        if (wrong !== null) throw fault({ _tag: "Invalid", op, message: wrong });
        const known = (await api.certificates(name, signal))[0];
        if (known !== undefined) return sameOrConflict(known, chain, op);
        return create(api, { name, chain, key, labels }, signal, (now) => sameOrConflict(now, chain, op));
      }),
    list: (selector) =>
      asEffect(async (signal) => {
        const wrong = labelFault(selector);
        if (wrong !== null) throw fault({ _tag: "Invalid", op: "list certificates", message: wrong });
        const all = (await api.labelledCertificates(selector, signal)).filter(({ labels }) => carries(labels, selector));
        return all.map(describe).toSorted((a, b) => (a.name < b.name ? -1 : 1));
      }),
    get: (ref) => asEffect(async (signal) => describe(await api.certificate(parseId(ref), signal))),
    delete: (ref) =>
      asEffect(async (signal) => {
        try {
          await api.certificate(parseId(ref), signal);
        } catch (failure) {
          if (failedAs(failure, "NotFound")) return "absent";
          throw failure;
        }
        await remove(api, parseId(ref), signal);
        return "deleted";
      }),
  };
}

async function remove(api: HetznerApi, id: number, signal: AbortSignal): Promise<void> {
  await api.deleteCertificate(id, signal).catch((failure: unknown) => {
    // It was deleted since it was read: by somebody else, or by an earlier try whose response was lost.
    if (!failedAs(failure, "NotFound")) throw failure;
  });
}

/** Uploads or orders the certificate. If one of that name turns out to exist, `evaluate` accepts that one or throws a Conflict. */
async function create(
  api: HetznerApi,
  request: CertificateUpload | CertificateOrder,
  signal: AbortSignal,
  evaluate: (known: HetznerCertificate) => ManagedCertificate,
): Promise<ManagedCertificate> {
  try {
    return describe(await ("chain" in request ? api.uploadCertificate(request, signal) : api.orderCertificate(request, signal)));
  } catch (failure) {
    // Another caller may have made it, or an earlier try whose response was lost. Names are unique, so a lookup settles it.
    const mayExist = failedAs(failure, "Conflict") || failedAs(failure, "Transient");
    const now = mayExist ? (await api.certificates(request.name, signal))[0] : undefined;
    if (now === undefined) throw failure;
    return evaluate(now);
  }
}

/** Makes a test of whether an existing certificate has over a third of its life left. It throws a Conflict for one with other domains. */
const goodFor =
  (domains: readonly string[], op: string, now: () => number) =>
  (known: HetznerCertificate): boolean => {
    if (!sameDomains(known.domain_names, domains)) throw taken(op, `${known.name} is for ${known.domain_names.join(", ")}`);
    const { not_valid_before: notBefore, not_valid_after: notAfter } = known;
    // Hetzner renews the certificates that it manages. One without dates is such a certificate, still being issued.
    if (known.type === "managed" || notBefore === null || notAfter === null) return true;
    return isFresh({ notBefore: Date.parse(notBefore), notAfter: Date.parse(notAfter) }, now());
  };

const taken = (op: string, what: string) =>
  fault({ _tag: "Conflict", kind: "exists", op, message: `the certificate ${what}; give the new one another name` });

function sameOrConflict(known: HetznerCertificate, chain: string, op: string): ManagedCertificate {
  if (known.certificate?.trim() === chain.trim()) return describe(known);
  throw taken(op, `${known.name} is there with another chain`);
}

function describe(certificate: HetznerCertificate): ManagedCertificate {
  const { id, name, domain_names: domains, not_valid_after: notAfter, status } = certificate;
  const issuance = status?.issuance ?? "completed";
  const stateIfNotIssued = issuance === "failed" ? "failed" : "pending";
  return {
    ref: String(id),
    name,
    domains,
    state: issuance === "completed" ? "ready" : stateIfNotIssued,
    notAfter: notAfter === null ? null : Date.parse(notAfter),
    ...(status != null && [status.issuance, status.renewal].includes("failed") && { problem: describeProblem(id, status) }),
  };
}

const zoneErrors = new Set(["dns_zone_not_found", "dns_zone_is_secondary_zone", "could_not_verify_domain_delegated_to_zone"]);

function describeProblem(id: number, { issuance, error }: NonNullable<HetznerCertificate["status"]>): string {
  const { code = "", message = "no reason given" } = error ?? {};
  if (issuance !== "failed") return `Hetzner could not renew it: ${message}; fix that, then: hcloud certificate retry ${id}`;
  if (!zoneErrors.has(code)) return `Hetzner reports: ${message}`;
  return `Hetzner issues certificates only for zones in its own DNS (${message}); move the zone there, or add tls_secret to the route`;
}

function parseId(ref: string): number {
  if (/^[1-9]\d{0,14}$/.test(ref)) return Number(ref);
  throw fault({ _tag: "NotFound", eventual: false, op: `certificate ${ref}`, message: `there is no certificate ${ref}` });
}
