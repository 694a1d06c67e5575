/** `aether ingress tls zone set|list|remove`. */
import type { AcmeZoneShown, HostedZoneShown } from "@aether/core/internal/delivery/certificate/routes";
import { AcmeZone, HostedZone, type AnyZone } from "@aether/core/internal/delivery/certificate/zone-events";
import { runWithApi } from "../../base/context/connection.ts";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { parseList, withFlags, type FieldFlags } from "../../workloads/tenancy/change.ts";
import { domainName, parseReference, withDnsPort } from "../discovery/feeds.ts";

const help = "see: aether ingress tls zone set --help";
const defaults = { algorithm: "hmac-sha256", delegated: [], allHosts: false, nameServers: [], propagationMs: 120_000 } as const;

type ZoneFields = Partial<AcmeZone & HostedZone>;

const flags: FieldFlags<ZoneFields> = {
  provider: ["provider", (text) => text.toLowerCase()],
  server: ["server", withDnsPort],
  keyName: ["key-name", domainName],
  algorithm: ["algorithm", (text) => text.toLowerCase()],
  secret: ["secret", (text) => parseReference(text, "dns")],
  delegated: ["delegated", (text) => parseList(text).map(domainName)],
  nameServers: ["name-servers", (text) => parseList(text).map(withDnsPort)],
};

const columns: readonly Column<AcmeZoneShown | HostedZoneShown>[] = [
  { title: "ZONE", cell: ({ name }) => name },
  { title: "SERVER", cell: (zone) => ("provider" in zone ? zone.provider : zone.server) },
  { title: "FOR", cell: ({ allHosts }) => (allHosts ? "all hosts" : "wildcards") },
  { title: "DELEGATED", cell: ({ delegated }) => delegated.join(",") || "-" },
  { title: "RECORDS", cell: ({ records }) => String(records.length), right: true },
  { title: "SECRET", cell: ({ secret }) => printable(secret), wide: true },
];

async function readZone(api: Api, name: string) {
  const { zones, hostedZones = [] } = await clientOf(api).tls.listZones();
  return [...zones, ...hostedZones].find((zone) => zone.name === name);
}

export const list: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const answer = await clientOf(api).tls.listZones();
    const zones = [...answer.zones, ...(answer.hostedZones ?? [])];
    const table = renderTable(columns, zones, call.output === "wide", shell.columns).trimEnd();
    printResult(call, shell, answer, zones.length === 0 ? `there is no zone; ${help}` : table);
  });

export const set: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const name = domainName(call.arg("zone"));
    const { name: _name, records: _records, ...before } = { name, records: [], ...defaults, ...(await readZone(api, name)) };
    const allHosts = call.text("all-hosts") ?? (before.allHosts ? "on" : "off");
    if (allHosts !== "on" && allHosts !== "off") throw usage("--all-hosts must be on or off", help);
    const propagationMs = call.duration("propagation-timeout") ?? before.propagationMs;
    if (propagationMs < 1_000 || propagationMs > 3_600_000) throw usage("--propagation-timeout must be from 1s to 1h", help);
    const earlier: ZoneFields = { ...before, allHosts: allHosts === "on", propagationMs };
    const zone = completeZone(call, name, withFlags(call, earlier, { ...AcmeZone.fields, ...HostedZone.fields }, flags));
    if ("provider" in zone) {
      // The earlier secret would be sent to a company that it is not meant for.
      if (zone.provider !== earlier.provider && call.text("secret") === undefined)
        throw usage("another provider needs its own --secret", help);
    }
    await clientOf(api).tls.setZone(name, once({ body: zone }));
    printResult(call, shell, { name, ...zone }, `DNS challenges are answered in ${name}; see: aether ingress tls list`);
  });

/** A zone has a provider or a server. The flag of the one replaces the other. */
function completeZone(call: Invocation, name: string, fields: ZoneFields): AnyZone {
  const { provider, server, keyName, algorithm, ...shared } = fields;
  const namesServer = ["server", "key-name", "algorithm"].some((flag) => call.text(flag) !== undefined);
  if (namesServer && call.text("provider") !== undefined)
    throw usage("--provider excludes --server, --key-name and --algorithm", help);
  const isHosted = provider !== undefined && !namesServer;
  const needed = isHosted ? (["secret"] as const) : (["server", "keyName", "secret"] as const);
  const missing = needed.flatMap((key) => (fields[key] === undefined ? `--${flags[key]?.[0]}` : []));
  if (missing.length > 0) throw usage(`zone ${printable(name)} needs ${missing.join(", ")}`, help);
  return (isHosted ? { provider, ...shared } : { server, keyName, algorithm, ...shared }) as AnyZone;
}

export const remove: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const name = domainName(call.arg("zone"));
    const { records = [] } = (await readZone(api, name)) ?? {};
    await confirm(shell, `the wildcard certificates of ${name} will not be renewed any more`, call.switched("yes"));
    const { index } = await clientOf(api).tls.removeZone(name, once());
    printResult(call, shell, { name, index, records }, `zone ${name} is forgotten`);
    for (const record of records) shell.err(`warning: remove the TXT record ${record.name} "${record.value}" yourself\n`);
  });
