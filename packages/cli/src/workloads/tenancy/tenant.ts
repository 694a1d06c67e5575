/** `aether tenant set|list|show|remove`. */
import type { TenantShown } from "@aether/core/internal/workloads/tenant/routes";
import { Policy, portRangeText, Tenant } from "@aether/core/internal/workloads/tenant/events";
import { defaultPolicy } from "@aether/core/internal/workloads/tenant/policy";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { parseBytes, parseCpuMillis } from "@aether/core/internal/kernel/text/parse-amount";
import { Name } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, type Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { factLines } from "../workload/spec-text.ts";
import { withWorkloads } from "../workload/with-workloads.ts";
import { conditional, parseName, orNew, orNone, parseList, parseNumber, withFlags, type FieldFlags } from "./change.ts";
import { dimensions, usageColumns } from "./usage.ts";

const parseSize = orNone((text) => (text === "0" ? 0 : Math.round(parseBytes(text))));
const parseSet = (text: string): readonly string[] => [...new Set(parseList(text))];

/** For a list of what a tenant may use, such as host names. `none` removes the list. */
const parseGrants = (parse: (word: string) => unknown) => (text: string) =>
  text === "none" ? undefined : parseSet(text).map(parse);

function parsePortRange(text: string): { readonly from: number; readonly to: number } {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  if (from === undefined)
    throw usage(`--ports: ${JSON.stringify(text)} is no port or range`, "for example: --ports 5432,9000-9099");
  return { from: Number(from), to: Number(to) };
}

const quotaFlags: FieldFlags<Tenant["quota"]> = {
  cpuMillis: ["cpu", orNone((text) => Math.round(parseCpuMillis(text)))],
  memoryBytes: ["memory", parseSize],
  diskBytes: ["disk", parseSize],
  instances: ["instances", orNone(parseNumber)],
  artifactBytes: ["artifacts", parseSize],
  requestsPerSecond: ["requests", orNone(parseNumber)],
};
const policyFlags: FieldFlags<Policy> = {
  kinds: ["kinds", parseSet],
  pools: ["pools", parseSet],
  priorityMax: ["max-priority", parseNumber],
  hosts: ["hosts", parseGrants((host) => host.toLowerCase())],
  ports: ["ports", parseGrants(parsePortRange)],
  networks: ["networks", parseGrants(String)],
  capabilities: ["capabilities", parseGrants((name) => name.toUpperCase().replace(/^CAP_/, ""))],
  devices: ["devices", parseGrants(String)],
  sysctls: ["sysctls", parseGrants(String)],
  stay: ["stay", (text) => text === "on" || undefined],
};
/** Unlike a quota, a VLAN that is removed is stored as null. */
const vlanFlag: FieldFlags<Pick<Tenant, "vlan">> = { vlan: ["vlan", (text) => orNone(parseNumber)(text) ?? null] };

export const set: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const name = parseName(call, Name);
    const before = await readTenant(api, name).catch(orNew);
    const body: Tenant = {
      quota: withFlags(call, before?.quota ?? {}, Tenant.fields.quota.fields, quotaFlags),
      ...withFlags(call, { vlan: before?.vlan ?? null }, Tenant.fields, vlanFlag),
      policy: withFlags(call, before?.policy ?? defaultPolicy, Policy.fields, policyFlags),
    };
    const { changed } = await clientOf(api).tenants.set(name, { ...conditional(call, before), body });
    const tenant = await readTenant(api, name);
    printResult(call, shell, { ...tenant, changed }, tenantText(tenant));
    for (const note of formatNotes(before, tenant)) shell.err(`note: ${note}\n`);
    return exit.done;
  });

export const remove: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const tenant = await readTenant(api, parseName(call, Name));
    const { name, people, workloads } = tenant;
    // With workloads the cluster refuses, so there is nothing to confirm.
    if (workloads === 0)
      await confirmByName(shell, `this revokes the people of ${name} and deletes its artifacts`, name, call.switched("yes"));
    const { index } = await clientOf(api).tenants.remove(name, conditional(call, tenant));
    printResult(
      call,
      shell,
      { name, index, revoked: people },
      `tenant ${name} is removed${people.length === 0 ? "" : `; revoked ${people.join(", ")}`}`,
    );
    return exit.done;
  });

const columns: readonly Column<TenantShown>[] = [
  { title: "NAME", cell: ({ name }) => name, long: "cut" },
  ...usageColumns<TenantShown>(
    ({ used }) => used,
    ({ quota }) => quota,
  ),
  { title: "WORKLOADS", cell: ({ workloads }) => String(workloads), right: true, spare: 1 },
  { title: "VLAN", cell: ({ vlan }) => String(vlan ?? "-"), right: true, spare: 2 },
  { title: "PEOPLE", cell: ({ people }) => listText(people), wide: true },
];

export const list: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const { index, items } = await allItems(
      api,
      listRoute("tenants", "list", "tenants", ({ name }) => name),
    );
    const table = renderTable(columns, items, call.output === "wide", shell.columns).trimEnd();
    printResult(
      call,
      shell,
      { index, tenants: items },
      items.length === 0 ? "there are no tenants; see: aether tenant set --help" : table,
    );
    return exit.done;
  });

export const show: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const tenant = await readTenant(api, parseName(call, Name));
    printResult(call, shell, tenant, tenantText(tenant));
    return exit.done;
  });

const readTenant = (api: Api, name: string): Promise<TenantShown> => clientOf(api).tenants.get(name);
const listText = (words: readonly string[]): string => words.join(", ") || "none";

function artifactsText({ artifacts }: TenantShown): string {
  return `${bytesText(artifacts.usedBytes)}${artifacts.quotaBytes === null ? ", no quota" : ` of ${bytesText(artifacts.quotaBytes)}`}`;
}

function tenantText(tenant: TenantShown): string {
  const { name, version, used, quota, requestsPerSecond, vlan, policy, workloads, people, ungranted = [] } = tenant;
  const uses = dimensions.map(
    ({ name: dimension, key, text }) =>
      [dimension, `${text(used[key])}${quota[key] === undefined ? ", no quota" : ` of ${text(quota[key])}`}`] as const,
  );
  return factLines({
    tenant: `${name} (version ${version})`,
    ...Object.fromEntries(uses),
    artifacts: artifactsText(tenant),
    requests: `at most ${requestsPerSecond} a second at each member`,
    workloads: String(workloads),
    vlan: String(vlan ?? ""),
    people: people.join(", ") || `none; to add one: aether operator add NAME --tenant ${name}`,
    kinds: listText(policy.kinds),
    pools: listText(policy.pools),
    priority: `at most ${policy.priorityMax}`,
    hosts: listText(policy.hosts ?? []),
    ports: listText((policy.ports ?? []).map(portRangeText)),
    networks: policy.networks?.join(", ") ?? "",
    containers: [policy.capabilities, policy.devices, policy.sysctls].flatMap((some = []) => some).join(", "),
    stay: policy.stay === true ? "on" : "off",
    ungranted: ungranted.length === 0 ? "" : `${ungranted.join(", ")}: kept only while in use`,
  }).trimEnd();
}

/** What the change does not do at once, or needs besides. */
const formatNotes = (before: TenantShown | null, { used, quota, vlan, policy }: TenantShown): readonly string[] =>
  [
    ...dimensions.map(({ name, key }) =>
      used[key] > (quota[key] ?? Infinity) ? `it is over its quota of ${name}: nothing stops, but no instance is placed` : [],
    ),
    used.instances > 0 && vlan !== before?.vlan ? "running instances keep their network until they are stopped and started" : [],
    policy.kinds.includes("process") && before?.policy.kinds.includes("process") !== true
      ? "a process runs only on nodes that can confine it, or that have the label allow-unconfined-tenants=yes"
      : [],
  ].flat();
