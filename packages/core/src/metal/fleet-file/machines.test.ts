/** What declared objects decide about one machine: its rule, name, disks and address. */
import { describe, expect, it } from "vitest";
import { allocateAddress, planNetwork } from "../objects/addresses.ts";
import { planDisks } from "../objects/disks.ts";
import { explainRules, matchRules, nodeNameFor, shortfalls } from "../objects/enrollment-rule-matching.ts";
import { checkText } from "../objects/traits.ts";
import type { Disk } from "../hardware/inventory.ts";
import { aDisk, aNic, anInventory } from "../hardware/testing/inventories.ts";
import { readyCluster } from "../../testing/rules-bench.ts";
import { applyText, fleetIn } from "./testing/files.ts";

function worldOf(text: string) {
  const bench = readyCluster(1);
  expect(applyText(bench, `[classes.c]\nlabels = { a = "class", b = "class" }\n${text}`)).toHaveProperty("events");
  return bench.world;
}

describe("rules", () => {
  const world = worldOf(`
    [rules]
    all = { class = "c", approval = "automatic", labels = { b = "rule" }, failure_domain = "hall" }
    big = { class = "c", priority = 5, match = { memory = ">= 64" } }
    rack = { class = "c", priority = 5, match = { nics = [{ switch = "<glob> tor-*", vlan = 101 }] } }
    [nodes]
    gate = { class = "c", serial = "lab-2", mac = "52-54-00-00-00-02" }
    other = { class = "c", serial = "LAB-3", mac = "52:54:00:00:00:99" }
    twice = { class = "c", mac = "52:54:00:00:00:04" }
    again = { class = "c", serial = "LAB-4" }`);
  const lldp = {
    chassisId: "",
    portId: "7",
    systemName: "TOR-1",
    portDescription: "",
    managementAddress: "",
    vlanId: 1,
    mtu: null,
  };
  const racked = { nics: [aNic({ lldp: { ...lldp, vlans: [{ id: 101, name: "" }] } })] };

  it("give the labels of class and rule, and the consent of who applied them", () => {
    const consent = { by: "operator:ops", index: world.index, coversData: false };
    expect(matchRules(world, anInventory())).toMatchObject({
      name: "all",
      labels: { a: "class", b: "rule", "failure-domain": "hall" },
      consent,
    });
    expect(matchRules(world, anInventory(1, racked))).toMatchObject({ name: "rack", consent: null });
  });

  it("hold a machine on a tie, and say why each matched or not", () => {
    const both = anInventory(1, { ...racked, memoryBytes: 2 ** 36 });
    expect(matchRules(world, both)).toMatchObject({
      outcome: "tie",
      message: "the rules big, rack match it with the same priority",
    });
    expect(explainRules(world, both).map(({ name, verdict }) => `${name} ${verdict}`)).toEqual([
      "big tied",
      "rack tied",
      "all outranked",
    ]);
    expect(
      explainRules(world, anInventory(3)).map(({ name, verdict, checks }) => [
        name,
        verdict,
        ...checks.filter(({ met }) => !met).map(checkText),
      ]),
    ).toEqual([
      ["other", "no-match", "mac is 52:54:00:00:00:03, wanted 52:54:00:00:00:99"],
      ["big", "no-match", "memory is 8, wanted >= 64"],
      ["rack", "no-match", "the number of nics with switch <glob> tor-*, vlan 101 is 0, wanted >= 1"],
      ["all", "chosen"],
    ]);
  });

  it("yield to the one fixed node that has all its ids right", () => {
    expect(matchRules(world, anInventory(2, { memoryBytes: 2 ** 36 }))).toMatchObject({
      source: "fixed-node",
      namePattern: "gate",
    });
    expect(matchRules(world, anInventory(4)).outcome).toBe("tie");
  });

  it.each([
    ["w-{n:2}", { name: "w-02" }],
    ["{serial}", { name: "lab-1" }],
    ["m{mac}-{uuid}", { name: "m000001-00000001" }],
    ["gate", { fault: "the name gate is taken" }],
    ["a-very-long-prefix-{serial}", { fault: expect.stringContaining("is not 1 to 22") as unknown }],
  ])("name a node by %s", (namePattern, named) => {
    expect(nodeNameFor(world, { source: "rule", namePattern }, anInventory().identity, (name) => name === "w-01")).toEqual(named);
  });

  it("tell what a machine lacks for its class", () => {
    const big = fleetIn('[classes.big]\nminimum = { cpus = 4, memory = "16GiB", disks = 3 }').classes!["big"]!;
    expect(shortfalls(big, anInventory())).toEqual(["memory: it has 8 GiB and needs 16 GiB", "disks: it has 2 and needs 3"]);
  });
});

describe("disks", () => {
  const data = { state: "unknown", table: null, signatures: [] } as const;
  const ssd = aDisk({ serial: "S" });
  const hdd = aDisk({ name: "/dev/sdb", serial: "H", rotational: true, content: data });
  const stick = aDisk({ serial: "U", removable: true });
  const medium = aDisk({ serial: "B", bootMedium: true });
  const paths = ["pci-1", "pci-2"].map((byPath) => aDisk({ wwn: "0x5", byPath, rotational: true }));
  const root = "root.rotational = false\n";

  it.each<[string, string, readonly Disk[], unknown]>([
    ["others are kept", root, [ssd, hdd, stick, medium], ["serial:S metadata"]],
    ["two that match", "", [ssd, hdd], "several-disks"],
    ["none but the medium", 'root.serial = "B"', [ssd, medium], "no-disk"],
    ["a stick by its id", 'root.serial = "U"', [ssd, stick], ["serial:U metadata"]],
    ["no id", "", [aDisk()], "no-stable-id"],
    ["no id of one to wipe", `${root}wipe.others = "erase"`, [ssd, aDisk({ rotational: true })], "no-stable-id"],
    ["too small", 'layout.root = "100GiB"', [ssd], "too-small"],
    [
      "all others",
      `${root}wipe = { root = "erase", others = "metadata" }`,
      [medium, stick, hdd, ssd],
      ["serial:S erase", "serial:H metadata data"],
    ],
    [
      "an entry wins",
      `${root}wipe = { others = "erase", disks = [{ match.serial = "H", wipe = "keep" }] }`,
      [ssd, hdd],
      ["serial:S metadata"],
    ],
    ["an entry passes a stick", `${root}wipe.disks = [{ match = {}, wipe = "erase" }]`, [ssd, stick], ["serial:S metadata"]],
    [
      "so does a negated id",
      `${root}wipe.disks = [{ match.serial = "<not> H", wipe = "erase" }]`,
      [ssd, stick],
      ["serial:S metadata"],
    ],
    ["a pattern chooses no stick", 'root.serial = "<glob> *"', [stick], "no-disk"],
    [
      "kept on one path",
      `${root}wipe = { others = "erase", disks = [{ match.by_path = "pci-1", wipe = "keep" }] }`,
      [ssd, ...paths],
      ["serial:S metadata"],
    ],
    [
      "protection wins",
      'protect = [{ serial = "h" }]\nwipe.disks = [{ match = {}, wipe = "erase" }]',
      [ssd, hdd],
      ["serial:S metadata"],
    ],
    ["on every path", 'protect = [{ by_path = "pci-1" }]\nwipe.others = "erase"', [ssd, ...paths], ["serial:S metadata"]],
  ])("%s", (_title, policy, disks, expected) => {
    const plan = planDisks(fleetIn(`[disk_policies.p]\n${policy}`).diskPolicies!["p"]!, disks);
    expect(
      "fault" in plan ? plan.fault : plan.wipes.map(({ id, wipe, holdsData }) => `${id} ${wipe}${holdsData ? " data" : ""}`),
    ).toEqual(expected);
  });
});

describe("networks", () => {
  const text = `
    [networks.n]
    bond = {}
    cards.speed = ">= 1000"
    vlan = 7
    dns = ["10.0.0.5"]
    static = { subnet = "10.0.0.0/24", first = "10.0.0.1", last = "10.0.0.5", gateway = "10.0.0.1" }
    [profiles.p]
    system = { driver = "nixos", flake = "github:a/b", attribute = "c" }
    network = "n"
    [classes.d]
    profile = "p"
    [nodes.gate]
    class = "d"
    serial = "G"
    address = "10.0.0.3"`;
  const network = fleetIn(text).networks!["n"]!;
  const nics = [1_000, 100, 1_000].map((speedMbps, at) => aNic({ mac: `52:54:00:00:00:0${at}`, speedMbps, carrier: at === 1 }));

  it("give each address once, and none that is the gateway's, a name server's or a fixed node's", () => {
    const world = worldOf(text);
    const taken = new Array<string | null>();
    for (let count = 0; count < 3; count++) taken.push(allocateAddress(world, network, (address) => taken.includes(address), 3));
    expect(taken).toEqual(["10.0.0.4", "10.0.0.2", null]);
  });

  it("bond the cards that match, or take the one with a link", () => {
    expect(planNetwork(network, nics, "10.0.0.2")).toMatchObject({
      cards: ["52:54:00:00:00:00", "52:54:00:00:00:02"],
      bondMode: "active-backup",
      vlan: 7,
      static: { address: "10.0.0.2", prefix: 24, gateway: "10.0.0.1" },
    });
    expect(planNetwork(network, nics.slice(1), "10.0.0.2")).toContain("it needs 2");
    expect(planNetwork({ cards: {}, dns: [], search: [] }, nics, null)).toMatchObject({
      cards: ["52:54:00:00:00:01"],
      static: null,
    });
  });
});
