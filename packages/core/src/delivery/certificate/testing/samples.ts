import * as events from "../events.ts";
import * as zoneEvents from "../zone-events.ts";

const host = "shop.example.com";
const issuer = "https://acme.example.com/directory";
const record = { host: "*.example.com", name: "_acme-challenge.example.com", value: "v".repeat(43) };

export const hostedZone: zoneEvents.HostedZone = {
  provider: "cloudflare",
  secret: "${secrets:dns/token}",
  delegated: [],
  allHosts: true,
  nameServers: [],
  propagationMs: 120_000,
};

export const zone: zoneEvents.AcmeZone = {
  server: "ns1.example.com:53",
  keyName: "aether",
  algorithm: "hmac-sha256",
  secret: "${secrets:dns/acme}",
  delegated: ["example.org"],
  allHosts: false,
  nameServers: [],
  propagationMs: 120_000,
};

export const samples = [
  events.CertificateWanted.of(host, {
    wanted: { source: "acme", tenant: null, routing: "shop", secret: `entrances/issued/${host}`, revision: 0 },
  }),
  events.CertificateChallenged.of(host, { challenge: { token: "t0ken", answer: "t0ken.thumbprint" } }),
  events.CertificateIssued.of(host, { issuer, notBefore: 1_795_261_500_000, notAfter: 1_803_037_500_000, revision: 1 }),
  events.CertificateFailed.of(host, { issuer, message: "no entrance serves" }),
  events.CertificateRenewalOrdered.of(host, {}),
  events.CertificateDropped.of(host, {}),
  events.CertificateInspected.of(host, {
    revision: 2,
    inspection: { kind: "read", notBefore: 1_795_261_500_000, notAfter: 1_803_037_500_000, coversHost: true },
  }),
  events.CertificateRetired.of(host, {}),
  events.AcmeServerSet.of("server", { server: { directory: issuer, email: "ops@example.com", ca: null } }),
  zoneEvents.AcmeZoneSet.of("example.com", { zone }),
  zoneEvents.AcmeRecordAnnounced.of("example.com", { record }),
  zoneEvents.AcmeRecordRemoved.of("example.com", { record }),
  zoneEvents.HostedZoneSet.of("example.com", { zone: hostedZone }),
  zoneEvents.AcmeZoneRemoved.of("example.com", {}),
];
