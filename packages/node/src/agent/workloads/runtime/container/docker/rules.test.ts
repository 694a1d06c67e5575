/** A model stands for iptables. The suite `compose-behaviour` flushes the rules of a real Docker. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { DockerRules } from "./rules.ts";

const common = [
  "-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER",
  "-A FORWARD -o docker0 -j DOCKER",
  "-A DOCKER-USER -d 172.17.0.2/32 -j DROP",
];
const ofBridge = "-A POSTROUTING -s 172.19.0.0/16 ! -o br-0123456789ab -j MASQUERADE";
const portOf = (address: string) => [
  `-A DOCKER -d 192.0.2.1/32 -p tcp -m tcp --dport 80 -j DNAT --to-destination ${address}:80`,
  `-A DOCKER -d ${address}/32 -p tcp -m tcp --dport 80 -j ACCEPT`,
];
const containerAt = (Id: string, network: string, IPAddress: string) => ({
  Id,
  NetworkSettings: { Networks: { [network]: { IPAddress } } },
});

function openHost() {
  const dataDir = mkdtempSync(join(tmpdir(), "aether-rules-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const host = {
    daemon: "first",
    interfaces: ["docker0", "br-0123456789ab"],
    containers: [
      containerAt("ended", "aether", "172.18.0.3"),
      containerAt("own", "aether", "172.18.0.2"),
      containerAt("foreign", "bridge", "172.17.0.2"),
    ],
    lines: [...common, ofBridge, ...["172.18.0.2", "172.18.0.3", "172.17.0.2"].flatMap(portOf)],
    saves: 0,
  };
  const rules = new DockerRules(dataDir, {
    identifyDaemon: () => host.daemon,
    listInterfaces: () => host.interfaces,
    listContainers: async () => host.containers,
    async run(program, words, options) {
      if (program === "iptables-save") host.saves += 1;
      if (program === "iptables-restore" && !words.includes("--test")) host.lines = String(options?.input).trim().split("\n");
      return host.lines.join("\n");
    },
  });
  return { host, rules };
}

it("after a flush no rule comes back for a foreign container, an ended one or a removed network", async () => {
  const { host, rules } = openHost();
  await rules.check();
  host.lines = [];
  host.interfaces = ["docker0"];
  host.containers[0] = containerAt("successor", "aether", "172.18.0.3");
  await rules.check();
  expect(host.lines).toEqual([...common, ...portOf("172.18.0.2")]);
});

it("another daemon does not get the rules of the last one", async () => {
  const { host, rules } = openHost();
  await rules.check();
  host.lines = [];
  host.daemon = "second";
  await rules.check();
  expect(host.lines).toEqual([]);
});

it("all rules are read twice after a change of the interfaces, and otherwise at each twelfth check", async () => {
  const { host, rules } = openHost();
  for (let checks = 0; checks < 14; checks++) await rules.check();
  expect(host.saves).toBe(3);
  host.interfaces.push("veth1");
  for (let checks = 0; checks < 5; checks++) await rules.check();
  expect(host.saves).toBe(5);
});

/** Docker has a chain called DOCKER in both tables. */
function openHostWithTables(more: Readonly<Record<string, readonly string[]>> = {}) {
  const dataDir = mkdtempSync(join(tmpdir(), "aether-rules-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const [natJump = "", ...ofFilter] = common;
  const [translation = "", admission = ""] = portOf("172.18.0.2");
  const tables: Record<string, string[]> = { filter: [...ofFilter, admission], nat: [natJump, translation] };
  for (const [name, lines] of Object.entries(more)) tables[name] = [...(tables[name] ?? []), ...lines];
  const containers = [containerAt("own", "aether", "172.18.0.2"), containerAt("foreign", "bridge", "172.17.0.2")];
  const load = (input: string): void => {
    let table: string[] = [];
    for (const line of input.split("\n")) {
      if (line.startsWith("*")) table = tables[line.slice(1)]!;
      if (line.startsWith("-A ")) table.push(line);
    }
  };
  const rules = new DockerRules(dataDir, {
    identifyDaemon: () => "first",
    listInterfaces: () => ["docker0"],
    listContainers: async () => containers,
    async run(program, words, options) {
      if (program === "iptables") return tables[words[words.indexOf("-t") + 1]!]!.join("\n");
      if (program === "iptables-restore" && !words.includes("--test")) load(String(options?.input));
      return Object.entries(tables)
        .flatMap(([name, lines]) => [`*${name}`, ...lines, "COMMIT"])
        .join("\n");
    },
  });
  return { tables, containers, rules };
}

it.each(["filter", "nat"])("a flush of only the table %s is repaired, and no rule is doubled", async (name) => {
  const { tables, rules } = openHostWithTables();
  const before = structuredClone(tables);
  await rules.check();
  tables[name] = [];
  await rules.check();
  await rules.check();
  expect(tables).toEqual(before);
});

it("the repair of one table brings back no rule that was deleted from the other", async () => {
  const { tables, rules } = openHostWithTables();
  await rules.check();
  const edited = tables["filter"]!.filter((line) => !line.includes("DOCKER-USER"));
  Object.assign(tables, { filter: [...edited], nat: [] });
  await rules.check();
  expect([tables["filter"], tables["nat"]?.length]).toEqual([edited, 2]);
});

/** As Docker 28 writes them: integration/network/bridge/iptablesdoc in moby/moby. */
const ownRaw = [
  "-A PREROUTING -d 172.18.0.2/32 -i eth1 -j ACCEPT",
  "-A PREROUTING -d 172.18.0.2/32 ! -i docker0 -j DROP",
  "-A PREROUTING -d 127.0.0.1/32 ! -i lo -p tcp -m tcp --dport 8080 -j DROP",
];
const ofDocker28 = {
  nat: [
    "-A DOCKER -d 127.0.0.1/32 ! -i docker0 -p tcp -m tcp --dport 8080 -j DNAT --to-destination 172.18.0.2:80",
    "-A DOCKER -d 127.0.0.1/32 ! -i docker0 -p tcp -m tcp --dport 808 -j DNAT --to-destination 172.17.0.2:80",
  ],
  raw: [
    ...ownRaw,
    "-A PREROUTING -d 172.17.0.2/32 ! -i docker0 -j DROP",
    "-A PREROUTING -d 127.0.0.1/32 ! -i lo -p tcp -m tcp --dport 808 -j DROP",
    "-A PREROUTING -p udp -m udp --dport 53 -j NOTRACK",
  ],
};

it.each([[["raw"]], [["raw", "nat", "filter"]]])("after a flush of %j, one check guards Aether's ports again", async (names) => {
  const { tables, rules } = openHostWithTables(ofDocker28);
  await rules.check();
  for (const name of names) tables[name] = [];
  await rules.check();
  expect(tables["raw"]).toEqual(ownRaw);
  await rules.check();
  expect(tables["raw"]).toEqual(ownRaw);
});

it("a flush of raw is repaired although a container has started since", async () => {
  const { tables, rules } = openHostWithTables(ofDocker28);
  await rules.check();
  const ofNewcomer = "-A PREROUTING -d 172.18.0.9/32 ! -i docker0 -j DROP";
  tables["raw"] = [ofNewcomer];
  await rules.check();
  expect(tables["raw"]).toEqual([ofNewcomer, ...ownRaw]);
});

it("no rule of raw comes back for a container that Docker still lists while it ends", async () => {
  const { tables, rules } = openHostWithTables(ofDocker28);
  await rules.check();
  tables["nat"] = tables["nat"]!.filter((line) => !line.includes("172.18.0.2"));
  tables["raw"] = [];
  await rules.check();
  expect(tables["raw"]).toEqual([]);
});

it("no rule of raw comes back for the successor at an address", async () => {
  const { tables, containers, rules } = openHostWithTables(ofDocker28);
  await rules.check();
  containers[0] = containerAt("successor", "aether", "172.18.0.2");
  tables["raw"] = [];
  await rules.check();
  expect(tables["raw"]).toEqual([]);
});
