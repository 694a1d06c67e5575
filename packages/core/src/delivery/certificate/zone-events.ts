/** The DNS zones in which the leader answers ACME's DNS challenge (RFC 8555, 8.4). A zone's id is its name. */
import * as Schema from "effect/Schema";
import { DomainName, secretUnder, tsigAlgorithms } from "../zones/fields.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Address, between, listOf, matching } from "../../kernel/fields.ts";
import { Host } from "../routing/spec.ts";

const zoneFields = {
  secret: secretUnder("dns"),
  /** Domains outside the zone, in which `_acme-challenge.NAME` is a CNAME for `NAME.ZONE`. */
  delegated: listOf(DomainName, 64),
  /** Every host in the zone takes this challenge, not only wildcards and their apexes. */
  allHosts: Schema.Boolean,
  /** The servers that must have a record before the ACME server is told. Empty: those of the zone's NS records. */
  nameServers: listOf(Address, 16),
  propagationMs: between(1_000, 3_600_000),
};

export const AcmeZone = Schema.Struct({
  /** Its primary name server, which takes dynamic updates. */
  server: Address,
  keyName: DomainName,
  algorithm: Schema.Literals(tsigAlgorithms),
  ...zoneFields,
});
export type AcmeZone = typeof AcmeZone.Type;

/** A zone that is changed through its provider's API. `secret` is the token. */
export const HostedZone = Schema.Struct({ provider: Schema.Literals(["cloudflare", "hetzner"]), ...zoneFields });
export type HostedZone = typeof HostedZone.Type;

export const AnyZone = Schema.Union([AcmeZone, HostedZone]);
export type AnyZone = typeof AnyZone.Type;

/** A TXT record for the certificate of `host`. */
export const ChallengeRecord = Schema.Struct({
  host: Host,
  name: matching(/^[\w.-]{1,253}$/, "a DNS name"),
  value: matching(/^[\w-]{43}$/, "a SHA-256 digest in Base64url"),
});
export type ChallengeRecord = typeof ChallengeRecord.Type;

export const AcmeZoneSet = defineEvent({ type: "AcmeZoneSet", fields: { zone: AcmeZone } });
export const HostedZoneSet = defineEvent({
  type: "HostedZoneSet",
  fields: { zone: HostedZone },
});
export const AcmeZoneRemoved = defineEvent({ type: "AcmeZoneRemoved", fields: {} });
/** It comes before the record is added, so that the next leader can remove what an interrupted one has left. */
export const AcmeRecordAnnounced = defineEvent({ type: "AcmeRecordAnnounced", fields: { record: ChallengeRecord } });
export const AcmeRecordRemoved = defineEvent({ type: "AcmeRecordRemoved", fields: { record: ChallengeRecord } });

export const acmeZoneEvents = [AcmeZoneSet, HostedZoneSet, AcmeZoneRemoved, AcmeRecordAnnounced, AcmeRecordRemoved];
export type AcmeZoneEvent = EventOf<(typeof acmeZoneEvents)[number]>;
