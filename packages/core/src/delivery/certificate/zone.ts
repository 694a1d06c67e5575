/** The noun `acme-zone`: its rules, its rows, and its part in backups. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject } from "../../kernel/command.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import { foreignEvent, type DomainEvent } from "../../kernel/event.ts";
import { defineNoun, type BackupCodec } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { AnnounceAcmeRecord, ForgetAcmeRecord, RemoveAcmeZone, SetAcmeZone } from "./commands.ts";
import { CertificateRenewalOrdered } from "./events.ts";
import { acmeZones, certificates, isRouted, type AcmeZoneRow } from "./state.ts";
import {
  AcmeRecordAnnounced,
  AcmeRecordRemoved,
  AnyZone,
  acmeZoneEvents,
  AcmeZoneRemoved,
  AcmeZoneSet,
  HostedZoneSet,
  type AcmeZoneEvent,
} from "./zone-events.ts";

const zonesMax = 64;
/** While a server takes no updates, each attempt announces a record that cannot be removed. Only a host's newest are remembered. */
const recordsPerHostMax = 4;

const noZone = (id: string) => reject("not_found", `there is no zone ${id}`, "see: aether ingress tls zone list");

const zoneSet = (id: string, zone: AnyZone) =>
  "provider" in zone ? HostedZoneSet.of(id, { zone }) : AcmeZoneSet.of(id, { zone });

const rules = [
  SetAcmeZone.decidedBy((world, { id, zone }) => {
    const row = world.get(acmeZones, id)?.row;
    if (row === undefined && world.count(acmeZones) >= zonesMax)
      return reject("too_many", `the cluster has ${zonesMax} zones`, "remove one, or delegate several domains to one zone");
    const set = isSameJson(row?.zone, zone) ? [] : [zoneSet(id, zone)];
    return { events: [...set, ...retries(world, [id, ...zone.delegated])] };
  }),
  RemoveAcmeZone.decidedBy((world, { id }) =>
    world.get(acmeZones, id) === undefined ? noZone(id) : { events: [AcmeZoneRemoved.of(id, {})] },
  ),
  AnnounceAcmeRecord.decidedBy((world, { id, record }) =>
    world.get(acmeZones, id) === undefined ? noZone(id) : { events: [AcmeRecordAnnounced.of(id, { record })] },
  ),
  ForgetAcmeRecord.decidedBy((world, { id, record }) => ({
    events: world.get(acmeZones, id) === undefined ? [] : [AcmeRecordRemoved.of(id, { record })],
  })),
];

/** A host that has failed may wait for a day, and the zone may be what it lacked. A pause that the ACME server has asked for is kept. */
const retries = (world: World, domains: readonly string[]): readonly DomainEvent[] =>
  [...world.all(certificates)]
    .filter(isRouted)
    .filter(({ row }) => row.source === "acme" && row.failure !== null && row.failure.retryAfterMs === undefined)
    .map(({ id }) => id)
    .filter((host) => domains.some((domain) => `.${host}`.endsWith(`.${domain}`)))
    .toSorted()
    .map((host) => CertificateRenewalOrdered.of(host, {}));

function evolveZone(row: AcmeZoneRow | undefined, event: AcmeZoneEvent): AcmeZoneRow | undefined {
  if (event.type === "AcmeZoneSet" || event.type === "HostedZoneSet") return { zone: event.zone, records: row?.records ?? [] };
  if (row === undefined) throw new Error(`${event.type} of zone ${event.id}, which does not exist`);
  switch (event.type) {
    case "AcmeRecordAnnounced": {
      const others = row.records.filter((record) => !isSameJson(record, event.record));
      const surplus = others.filter(({ host }) => host === event.record.host).slice(0, 1 - recordsPerHostMax);
      return { ...row, records: [...others.filter((record) => !surplus.includes(record)), event.record] };
    }
    case "AcmeRecordRemoved":
      return { ...row, records: row.records.filter((record) => !isSameJson(record, event.record)) };
    case "AcmeZoneRemoved":
      return undefined;
    default:
      throw foreignEvent("acme-zone", event);
  }
}

/** A cluster that is made from the backup may use the zone too: it adds and removes only records of its own. */
const backup: BackupCodec<AcmeZoneRow> = {
  folder: "acme-zones",
  v: 1,
  upcast: {},
  wanted: ({ zone }) => zone,
  observed: ({ records }) => ({ records }),
  row: (wanted, observed) => ({ zone: wanted as AnyZone, records: [], ...(observed as object) }),
  restore: (id, _now, wanted) =>
    wanted === undefined ? [AcmeZoneRemoved.of(id, {})] : decoded(AnyZone, wanted, (zone) => [zoneSet(id, zone)]),
};

export const acmeZone = defineNoun({ ...acmeZones, events: acmeZoneEvents, commands: rules, evolve: evolveZone, backup });
