/** `aether ingress tls zone set|list|remove`. */
import type { AcmeZoneShown } from "@aether/core/internal/delivery/certificate/routes";
import { AcmeZone } from "@aether/core/internal/delivery/certificate/zone-events";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { requireFeature } from "../../base/context/require-feature-level.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { parseList, withFlags, type FieldFlags } from "../../workloads/tenancy/change.ts";
import { domainName, parseReference, withDnsPort } from "../discovery/feeds.ts";
import { withEntrances } from "./entrances.ts";

const help = "see: aether ingress tls zone set --help";
const defaults = { algorithm: "hmac-sha256", delegated: [], allHosts: false, nameServers: [], propagationMs: 120_000 } as const;

const flags: FieldFlags<Partial<AcmeZone>> = {
  server: ["server", withDnsPort],
  keyName: ["key-name", domainName],
  algorithm: ["algorithm", (text) => text.toLowerCase()],
  secret: ["secret", (text) => parseReference(text, "dns")],
  delegated: ["delegated", (text) => parseList(text).map(domainName)],
  nameServers: ["name-servers", (text) => parseList(text).map(withDnsPort)],
};

const columns: readonly Column<AcmeZoneShown>[] = [
  { title: "ZONE", cell: ({ name }) => name },
  { title: "SERVER", cell: ({ server }) => server },
  { title: "FOR", cell: ({ allHosts }) => (allHosts ? "all hosts" : "wildcards") },
  { title: "DELEGATED", cell: ({ delegated }) => delegated.join(",") || "-" },
  { title: "RECORDS", cell: ({ records }) => String(records.length), right: true },
  { title: "SECRET", cell: ({ secret }) => printable(secret), wide: true },
];

const withZones =
  (use: (api: Api, call: Invocation, shell: Shell) => Promise<void>): Run =>
  (call, shell) =>
    withEntrances(call, shell, async ({ api }) => {
      await requireFeature(api, "dnsChallenge", "the DNS challenge");
      await use(api, call, shell);
      return exit.done;
    });

const readZone = async (api: Api, name: string) => (await clientOf(api).tls.listZones()).zones.find((zone) => zone.name === name);

export const list = withZones(async (api, call, shell) => {
  const answer = await clientOf(api).tls.listZones();
  const table = renderTable(columns, answer.zones, call.output === "wide", shell.columns).trimEnd();
  printResult(call, shell, answer, answer.zones.length === 0 ? `there is no zone; ${help}` : table);
});

export const set = withZones(async (api, call, shell) => {
  const name = domainName(call.arg("zone"));
  const { name: _name, records: _records, ...before } = { name, records: [], ...defaults, ...(await readZone(api, name)) };
  const allHosts = call.text("all-hosts") ?? (before.allHosts ? "on" : "off");
  if (allHosts !== "on" && allHosts !== "off") throw usage("--all-hosts must be on or off", help);
  const propagationMs = call.duration("propagation-timeout") ?? before.propagationMs;
  if (propagationMs < 1_000 || propagationMs > 3_600_000) throw usage("--propagation-timeout must be from 1s to 1h", help);
  const zone = withFlags<Partial<AcmeZone>>(
    call,
    { ...before, allHosts: allHosts === "on", propagationMs },
    AcmeZone.fields,
    flags,
  );
  const missing = (["server", "keyName", "secret"] as const).flatMap((key) =>
    zone[key] === undefined ? `--${flags[key]?.[0]}` : [],
  );
  if (missing.length > 0) throw usage(`zone ${printable(name)} needs ${missing.join(", ")}`, help);
  await clientOf(api).tls.setZone(name, once({ body: zone as AcmeZone }));
  printResult(call, shell, { name, ...zone }, `DNS challenges are answered in ${name}; see: aether ingress tls list`);
});

export const remove = withZones(async (api, call, shell) => {
  const name = domainName(call.arg("zone"));
  const { records = [] } = (await readZone(api, name)) ?? {};
  await confirm(shell, `the wildcard certificates of ${name} will not be renewed any more`, call.switched("yes"));
  const { index } = await clientOf(api).tls.removeZone(name, once());
  printResult(call, shell, { name, index, records }, `zone ${name} is forgotten`);
  for (const record of records) shell.err(`warning: remove the TXT record ${record.name} "${record.value}" yourself\n`);
});
