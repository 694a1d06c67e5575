/** The API's routes for host certificates and the ACME server. */
import * as Schema from "effect/Schema";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { RequestCloudCertificate } from "../cloud-certificate/commands.ts";
import { ValidationRecord } from "../cloud-certificate/events.ts";
import { cloudCertificateProblem, cloudCertificateState } from "../cloud-certificate/show.ts";
import { cloudCertificates, isKeptForHandover, type CloudCertificateRow } from "../cloud-certificate/state.ts";
import { acmeId, RemoveAcmeZone, RenewCertificate, SetAcmeServer, SetAcmeZone } from "./commands.ts";
import { AcmeServer, Wanted } from "./events.ts";
import { givenFault } from "./given-fault.ts";
import { acmeServers, acmeZones, certificates, inspectionOf, isRouted, type CertificateRow } from "./state.ts";
import { AcmeZone, AnyZone, ChallengeRecord, HostedZone } from "./zone-events.ts";

export const HostCertificate = named(
  "HostCertificate",
  Schema.Struct({
    host: Schema.String,
    /** `cloud`: the load balancers show it. The host is listed a second time if the entrances have a certificate too. */
    source: Schema.Literals([...Wanted.fields.source.literals, "cloud"]),
    secret: Schema.String,
    /** `given`: a user has supplied it as a secret. `message` then says why visitors would refuse it, if they would. */
    state: Schema.Literals(["given", "pending", "issued", "renewing", "failed"]),
    notAfter: Schema.NullOr(Count),
    message: Schema.String,
    cloud: Schema.optionalKey(
      Schema.Struct({
        /** The vendor's id, such as an ARN. */
        id: Schema.NullOr(Schema.String),
        isAttached: Schema.Boolean,
        /** What the DNS must have, also for renewals. */
        records: Schema.Array(ValidationRecord),
      }),
    ),
  }),
);
export type HostCertificate = typeof HostCertificate.Type;

export const AcmeZoneShown = named(
  "AcmeZone",
  /** `records` are in the zone now, or could not be removed yet. */
  Schema.Struct({ name: Schema.String, ...AcmeZone.fields, records: Schema.Array(ChallengeRecord) }),
);
export type AcmeZoneShown = typeof AcmeZoneShown.Type;

export const HostedZoneShown = named(
  "HostedZone",
  Schema.Struct({ name: Schema.String, ...HostedZone.fields, records: Schema.Array(ChallengeRecord) }),
);
export type HostedZoneShown = typeof HostedZoneShown.Type;

function showCertificate(host: string, row: CertificateRow, now: number): HostCertificate {
  const { source, secret, issued, failure } = row;
  if (source !== "secret")
    return { host, source, secret, state: stateOf(row), notAfter: issued?.notAfter ?? null, message: failure?.message ?? "" };
  const inspection = inspectionOf(row);
  const notAfter = inspection?.kind === "read" ? inspection.notAfter : null;
  const fault = inspection === null ? null : givenFault(inspection, host, now);
  return { host, source, secret, state: "given", notAfter, message: fault === null ? "" : `the certificate ${fault}` };
}

/** One without a route is listed only if it still serves, or the leader cannot delete it. */
function showCloudCertificate(world: World, host: string, row: CloudCertificateRow, now: number): readonly HostCertificate[] {
  const message = cloudCertificateProblem(world, host, row, now);
  if (row.retiredAt !== undefined && message === "" && !isKeptForHandover(world, host, row)) return [];
  const { id = null, notAfter = null, records = [] } = row.status?.certificate ?? {};
  const cloud = { id, isAttached: row.status?.isAttached ?? false, records };
  return [
    { host, source: "cloud", secret: row.upload?.secret ?? "", state: cloudCertificateState(row), notAfter, message, cloud },
  ];
}

/** Of a host that is listed twice, the certificate that its route asks for comes first. */
function listCertificates(world: World, caller: Parameters<typeof sees>[0], now: number): readonly HostCertificate[] {
  const inCloud = [...world.all(cloudCertificates)].filter(({ row }) => sees(caller, row.tenant));
  const showInCloud = (isRetired: boolean) =>
    inCloud
      .filter(({ row }) => (row.retiredAt !== undefined) === isRetired)
      .flatMap(({ id: host, row }) => showCloudCertificate(world, host, row, now));
  const atEntrances = [...world.all(certificates)]
    .filter(isRouted)
    .filter(({ row }) => sees(caller, row.tenant))
    .map(({ id: host, row }) => showCertificate(host, row, now));
  return [...showInCloud(false), ...atEntrances, ...showInCloud(true)].toSorted(
    (a, b) => Number(a.host > b.host) - Number(a.host < b.host),
  );
}

function stateOf({ issued, failure, isOrdered }: CertificateRow): HostCertificate["state"] {
  if (failure !== null) return "failed";
  if (issued === null) return "pending";
  return isOrdered ? "renewing" : "issued";
}

export const tlsRoutes = routeGroup("tls", "The certificates that entrances show.", {
  list: route({
    method: "GET",
    path: "/v1/tls/certificates",
    roles: readers,
    tenants: "own",
    summary: "The certificate of each host that is routed with TLS",
    query: consistency,
    success: Schema.Struct({ index: Count, acme: Schema.NullOr(Schema.String), certificates: Schema.Array(HostCertificate) }),
    read: (world, { index, caller, now }) => ({
      index,
      acme: world.get(acmeServers, acmeId)?.row.directory ?? null,
      certificates: listCertificates(world, caller, now),
    }),
  }),
  renew: route({
    method: "POST",
    path: "/v1/tls/certificates/{host}/renew",
    roles: ["operator"],
    summary: "Obtain a host's certificate again now, or have the entrances read its secret again",
    params: { host: Schema.String },
    success: Written,
    command: (world, { params: { host } }) => {
      const inCloud = world.get(cloudCertificates, host)?.row;
      const isIssuedByCloud = inCloud?.upload === null && inCloud.retiredAt === undefined;
      return (isIssuedByCloud ? RequestCloudCertificate : RenewCertificate).unparsed(host, {});
    },
  }),
  setAcme: route({
    method: "PUT",
    path: "/v1/tls/acme",
    roles: ["operator"],
    summary: "Name the ACME server, and agree to its terms of service",
    payload: AcmeServer,
    success: Written,
    command: (_world, { payload }) => SetAcmeServer.unparsed(acmeId, { server: payload }),
  }),
  listZones: route({
    method: "GET",
    path: "/v1/tls/zones",
    roles: readers,
    summary: "The DNS zones in which ACME's DNS challenge is answered",
    query: consistency,
    description: "`zones` take dynamic updates, and `hostedZones` are at a provider.",
    success: Schema.Struct({
      index: Count,
      zones: Schema.Array(AcmeZoneShown),
      hostedZones: Schema.optionalKey(Schema.Array(HostedZoneShown)),
    }),
    read: (world, { index }) => {
      const all = [...world.all(acmeZones)]
        .toSorted((a, b) => (a.id < b.id ? -1 : 1))
        .map(({ id: name, row: { zone, records } }) => ({ name, ...zone, records }));
      return { index, zones: all.filter((zone) => "server" in zone), hostedZones: all.filter((zone) => "provider" in zone) };
    },
  }),
  setZone: route({
    method: "PUT",
    path: "/v1/tls/zones/{name}",
    roles: ["operator"],
    summary: "Name a DNS zone for ACME's DNS challenge, or change it",
    params: { name: Schema.String },
    payload: AnyZone,
    success: Written,
    command: (_world, { params, payload }) => SetAcmeZone.unparsed(params.name, { zone: payload }),
  }),
  removeZone: route({
    method: "DELETE",
    path: "/v1/tls/zones/{name}",
    roles: ["operator"],
    summary: "Forget a DNS zone",
    params: { name: Schema.String },
    success: Written,
    command: (_world, { params }) => RemoveAcmeZone.unparsed(params.name, {}),
  }),
});
