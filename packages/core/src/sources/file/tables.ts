/** The tables that a fleet file has besides those for machines. Their keys are the flags of the commands that set the same things. */
import * as Schema from "effect/Schema";
import { withoutUndefined } from "../../config/toml/defaults.ts";
import { defaultLimits } from "../../delivery/ingress/limits.ts";
import { headerBytesRange, limitMsRange } from "../../delivery/ingress/bounds.ts";
import { defaultSettings, EntranceSettings, VirtualAddress } from "../../delivery/ingress/settings.ts";
import { entrancesMax } from "../../delivery/ingress/state.ts";
import { FenceLevel, fenceLevelsMax, httpsAccess } from "../../cluster/fence-levels/levels.ts";
import { between, Index, listOf } from "../../kernel/fields.ts";
import { nodeName } from "../../kernel/grammar.ts";
import { parseCpuMillis } from "../../kernel/text/parse-amount.ts";
import {
  choice,
  defaulted,
  list,
  optional,
  required,
  size,
  table,
  tables,
  truth,
  whole,
  word,
  type Value,
} from "../../metal/objects/keys.ts";
import { Policy, portRangeText, type Tenant } from "../../workloads/tenant/events.ts";
import { defaultPolicy } from "../../workloads/tenant/policy.ts";
import { withOwnLimits, type FencingSpec } from "../object/kinds.ts";
import { alertRules, receivers } from "./alert-tables.ts";
import { authority, defineTable, formsOf, lowerName, plain, texts, time, type FieldTexts } from "./table.ts";

const node = word(nodeName.pattern, `a name of ${nodeName.expected}`);

const cores: Value<number> = {
  schema: Index,
  rule: "a number of cores",
  json: { type: ["number", "string"] },
  read: (written) => Math.round(parseCpuMillis(String(written))),
  write: (millis: number) => millis / 1_000,
};

function parsePortRange(text: string): { readonly from: number; readonly to: number } {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  return { from: Number(from), to: Number(to) };
}
const portRange: Value<string> = {
  schema: Schema.String.check(Schema.makeFilter((text) => Schema.is(Policy.fields.ports.schema)([parsePortRange(text)]))),
  rule: "PORT or FROM-TO, from 1024 to 19999 or from 32768 on",
  json: { type: ["integer", "string"] },
  read: String,
};

const tenants = defineTable({
  noun: "tenant",
  doc: "[Tenants](../guides/workloads/pools-and-tenants.md), as by `aether tenant set`. A quota without a default is no limit when left out.",
  name: lowerName,
  max: 1_000,
  value: table({
    cpu: optional(cores, "16", "Its quota of cores."),
    memoryBytes: optional(size(0), '"32GiB"', "Its quota of memory."),
    diskBytes: optional(size(0), '"500GiB"', "Its quota of disk space."),
    instances: optional(whole(0, Number.MAX_SAFE_INTEGER), "50", "Its quota of instances."),
    artifactBytes: optional(size(0), '"20GiB"', "Its quota of artifacts. Default: as much as its quota of disk space."),
    requestsPerSecond: optional(whole(1, 1_000_000), "50", "The rate of its people's requests at each member. Default: 200."),
    vlan: optional(whole(1, 4_094), "120", "The VLAN of its machines."),
    kinds: defaulted(
      list(choice("process", "container", "vm"), 3),
      defaultPolicy.kinds,
      '["container"]',
      "What its people may run.",
    ),
    pools: defaulted(texts(Policy.fields.pools, "names of pools"), defaultPolicy.pools, '["batch"]', "Where they may run it."),
    maxPriority: defaulted(whole(0, 100), defaultPolicy.priorityMax, "70", "The highest priority that they may give."),
    hosts: optional(
      texts(Policy.fields.hosts.schema, "DNS names or *.DOMAIN, in lower case"),
      '["*.shop.example"]',
      "For their routes.",
    ),
    ports: optional(list(portRange, 64), '["5432", "9000-9099"]', "The fixed ports and TCP routes that they may have."),
    networks: optional(
      texts(Policy.fields.networks.schema, "names of networks"),
      '["lan"]',
      "Those that their machines may join.",
    ),
    stay: defaulted(truth, false, "true", "Whether their workloads may have `stay`."),
    capabilities: optional(
      texts(Policy.fields.capabilities.schema, "capabilities without CAP_"),
      '["NET_ADMIN"]',
      "For their containers.",
    ),
    devices: optional(texts(Policy.fields.devices.schema, "paths below /dev"), '["/dev/dri"]', "For their containers."),
    sysctls: optional(texts(Policy.fields.sysctls.schema, "names of sysctls"), '["net.core.somaxconn"]', "For their containers."),
  }),
  toSpec: ({
    cpu,
    memoryBytes,
    diskBytes,
    instances,
    artifactBytes,
    requestsPerSecond,
    vlan = null,
    maxPriority,
    ports,
    stay,
    ...lists
  }): Tenant => ({
    quota: withoutUndefined({ cpuMillis: cpu, memoryBytes, diskBytes, instances, artifactBytes, requestsPerSecond }),
    vlan,
    policy: { ...lists, priorityMax: maxPriority, ...(ports && { ports: ports.map(parsePortRange) }), ...(stay && { stay }) },
  }),
  fromSpec: ({ quota: { cpuMillis, ...quota }, vlan, policy: { priorityMax, ports, stay, ...policy } = defaultPolicy }) => ({
    ...quota,
    ...policy,
    cpu: cpuMillis,
    vlan: vlan ?? undefined,
    maxPriority: priorityMax,
    ports: ports?.map(portRangeText),
    stay: stay === true,
  }),
});

const { fields } = EntranceSettings;
const port = whole(1, 65_535);
const limitTime = time(...limitMsRange);
const timeLimit = (name: keyof typeof defaultLimits, doc: string) =>
  defaulted(limitTime, limitTime.write?.(defaultLimits[name] as never), '"90s"', doc);
const headerSize = { ...size(0), schema: between(...headerBytesRange), rule: "a size from 4KiB to 256KiB" };

const entrances = defineTable({
  noun: "entrance",
  doc: "The node NAME is an [entrance](../guides/delivery/ingress.md), as by `aether ingress open`.",
  name: node,
  max: entrancesMax,
  value: table({
    address: defaulted(plain(fields.address, "an IP address"), defaultSettings.address, '"10.0.0.7"', "It listens here."),
    httpPort: defaulted(port, defaultSettings.httpPort, "8080", "For HTTP."),
    httpsPort: defaulted(port, defaultSettings.httpsPort, "8443", "For HTTPS."),
    proxy: defaulted(choice("auto", "haproxy", "builtin"), "auto", '"haproxy"', "`auto` is HAProxy, except on a local cluster."),
    virtual: optional(
      table({
        address: required(plain(VirtualAddress.fields.address, "an IPv4 address"), '"10.0.0.100"', "A free one of the network."),
        routerId: required(whole(1, 255), "100", "VRRP's number for this address."),
        interface: optional(plain(VirtualAddress.fields.interface.schema, "an interface's name"), '"eth0"', "Where it is held."),
      }),
      '{ address = "10.0.0.100", router_id = 100 }',
      "An address that one healthy entrance holds, among those that name it.",
    ),
    loadBalancers: optional(
      texts(fields.loadBalancers.schema, "names"),
      '["web"]',
      "The cloud's load balancers that lead to it.",
    ),
    trustedProxies: optional(
      texts(fields.trustedProxies.schema, "IP addresses or networks"),
      '["10.0.0.0/24"]',
      "Whose forwarding headers it trusts.",
    ),
    proxyProtocol: defaulted(truth, false, "true", "Each connection of a trusted proxy begins with the PROXY protocol."),
    maxHeaderSize: defaulted(headerSize, "32KiB", '"64KiB"', "Of a request or a response."),
    connectTimeoutMs: timeLimit("connectMs", "To connect to an instance."),
    headerTimeoutMs: timeLimit("headerMs", "For a request's headers."),
    keepAliveTimeoutMs: timeLimit("keepAliveMs", "Between two requests of a connection."),
    queueTimeoutMs: timeLimit("queueMs", "For a request that waits for an instance."),
    idleTimeoutMs: timeLimit("silenceMs", "Without a byte during a request."),
    websocketTimeoutMs: timeLimit("tunnelMs", "Without a byte in a websocket or TCP connection."),
  }),
  toSpec: ({ address, httpPort, httpsPort, proxy, virtual, loadBalancers, trustedProxies, ...keys }): EntranceSettings =>
    withOwnLimits({
      address,
      httpPort,
      httpsPort,
      proxy,
      ...(virtual && { virtual }),
      ...(loadBalancers && { loadBalancers }),
      ...(trustedProxies && { trustedProxies }),
      ...(keys.proxyProtocol && { proxyProtocol: true }),
      limits: {
        headerBytes: keys.maxHeaderSize,
        connectMs: keys.connectTimeoutMs,
        headerMs: keys.headerTimeoutMs,
        keepAliveMs: keys.keepAliveTimeoutMs,
        queueMs: keys.queueTimeoutMs,
        silenceMs: keys.idleTimeoutMs,
        tunnelMs: keys.websocketTimeoutMs,
      },
    }),
  fromSpec: ({ limits: own, proxyProtocol, ...settings }) => {
    const limits = { ...defaultLimits, ...own };
    return {
      ...settings,
      proxyProtocol: proxyProtocol === true,
      maxHeaderSize: limits.headerBytes,
      connectTimeoutMs: limits.connectMs,
      headerTimeoutMs: limits.headerMs,
      keepAliveTimeoutMs: limits.keepAliveMs,
      queueTimeoutMs: limits.queueMs,
      idleTimeoutMs: limits.silenceMs,
      websocketTimeoutMs: limits.tunnelMs,
    };
  },
});

const accessTexts: FieldTexts = {
  url: ['"https://10.0.1.7"', "https://HOST[:PORT][/PATH]", "For `redfish`: the BMC. For an outlet: its resource."],
  user: ['"admin"', "a text", "For `redfish`, `ipmi` and outlets."],
  password: ['"${secrets:bmc/password}"', "a reference to a secret under bmc/, pdu/ or chassis/", "That user's password."],
  fingerprint: [`"sha256:${"ab".repeat(32)}"`, "sha256: and 64 hex digits", "Pins the device's certificate."],
  ca: authority,
};
const outlets = { ...tables(formsOf(Schema.Struct(httpsAccess), accessTexts), 4), schema: listOf(Schema.Struct(httpsAccess), 4) };
const levelTexts: FieldTexts = {
  ...accessTexts,
  type: ['"redfish"', "provider, redfish, ipmi, outlet, chassis or lease", "How it fences."],
  host: ['"10.0.1.7"', "a host name or an IP address", "For `ipmi`."],
  port: defaulted(port, 623, "6230", "For `ipmi`."),
  cipher: optional(whole(1, 17), "17", "For `ipmi`: the cipher suite."),
  outlets: required(
    outlets,
    '[{ url = "https://pdu/A1", user = "a", password = "${secrets:pdu/a}" }]',
    "For `outlet`: all must be off.",
  ),
  by: ['"watchdog"', "watchdog or epochs", "For `lease`: what stands behind it."],
};

const fencing = defineTable({
  noun: "fencing",
  doc: "The [fence levels](../guides/fencing/fencing.md#declare-fence-levels) of the node or machine NAME, as by `aether fence levels`.",
  name: node,
  max: 2_000,
  value: table({
    levels: required(
      tables(formsOf(FenceLevel, levelTexts), fenceLevelsMax),
      '[{ type = "provider" }]',
      "They are tried in order.",
    ),
  }),
  toSpec: (keys) => keys as FencingSpec,
  fromSpec: (spec) => spec,
});

/** By the stored spelling of each table's name. */
export const objectTables = { tenants, entrances, fencing, alertRules, receivers };
