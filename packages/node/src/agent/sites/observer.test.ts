import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setImmediate as turn } from "node:timers/promises";
import { Facts } from "@aether/core/internal/sites/facts/events";
import * as Schema from "effect/Schema";
import { expect, it, onTestFinished } from "vitest";
import { parseBond } from "../../host/bonds.ts";
import { parseDrbdEvent, parseDrbdState, splitBrainIn } from "../../host/drbd.ts";
import { parseAdapter } from "./facts/adapter.ts";
import { Collector } from "./facts/collector.ts";
import { Source } from "./facts/source.ts";

const port = (name: string, status: string) => `\nSlave Interface: ${name}\nMII Status: ${status}\n`;
const lacp = (aggregator: string) =>
  `Bonding Mode: IEEE 802.3ad Dynamic link aggregation\nMII Status: up\n\n802.3ad info\n${aggregator}${port("eth0", "up")}`;
const partner = (mac: string) => `Active Aggregator Info:\n\tNumber of ports: 1\n\tPartner Mac Address: ${mac}\n`;
const backup =
  "Bonding Mode: fault-tolerance (active-backup) (fail_over_mac active)\nPrimary Slave: eth1 (primary_reselect always)\n" +
  `Currently Active Slave: eth0\nMII Status: up\n${port("eth1", "going down")}${port("eth0", "up")}`;

it("reads bonds, and tells a missing partner from one that is hidden from this user", () => {
  const ports = [
    { name: "eth0", up: true },
    { name: "eth1", up: false },
  ];
  for (const text of [backup, backup.replaceAll("\n", "\r\n")])
    expect(parseBond("b", text)).toMatchObject({ mode: "active-backup", up: true, primary: "eth1", active: "eth0", ports });
  const texts = [partner("02:00:00:00:00:09"), partner("00:00:00:00:00:00"), "bond b has no active aggregator\n", ""];
  expect(texts.map((text) => parseBond("b", lacp(text)).lacp?.partner)).toEqual(["02:00:00:00:00:09", null, null, undefined]);
});

it("leaves out the empty bond that the driver makes when it is loaded, but not one that has lost its ports", async () => {
  const root = mkdtempSync(join(tmpdir(), "aether-bonds-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  };
  const bonds = { bond0: ["0x1402", "0"], bond1: ["0x1403", "0"], bond2: ["0x1402", "7"] } as const;
  for (const [name, [flags, sent]] of Object.entries(bonds)) {
    write(`proc/net/bonding/${name}`, "Bonding Mode: load balancing (round-robin)\nMII Status: down");
    write(`sys/class/net/${name}/flags`, flags);
    write(`sys/class/net/${name}/statistics/tx_packets`, sent);
  }
  const collector = new Collector({ root, folder: root }, { now: () => 0 });
  while (!collector.tick()) await turn();
  expect(collector.facts?.bonds).toMatchObject([{ name: "bond1" }, { name: "bond2" }]);
});

const version9 = `exists resource name:r0 role:Primary suspended:quorum
exists connection name:r0 peer-node-id:1 conn-name:b connection:Connected role:Secondary
exists connection name:r0 peer-node-id:2 conn-name:c connection:Connecting role:Unknown
exists device name:r0 volume:0 minor:1000 disk:UpToDate client:no
exists peer-device name:r0 peer-node-id:2 conn-name:c volume:0 replication:Off peer-disk:Diskless peer-client:yes out-of-sync:0
exists peer-device name:r0 peer-node-id:1 conn-name:b volume:0 replication:Established peer-disk:UpToDate out-of-sync:4
exists -`;

it("reads each peer of DRBD 9, and refuses a listing that was cut off", () => {
  const peers = [
    { name: "b", outOfSync: true, protocol: null },
    { name: "c", client: true, outOfSync: false },
  ];
  expect(parseDrbdState(version9, "version: 9.2.8\n")).toMatchObject({
    devices: [{ suspended: true, peers }],
    outOfSyncBytes: { "r0/0/b": 4096 },
  });
  expect(() => parseDrbdState(version9.slice(0, -9), "")).toThrow("incomplete");
  expect(splitBrainIn(parseDrbdEvent("call helper name:r0 conn-name:b helper:initial-split-brain"))).toBeNull();
});

it("makes valid facts of damaged texts, or names the fault", () => {
  let seed = 1;
  const draw = (below: number) => (seed = (seed * 48_271) % 2_147_483_647) % below;
  const damage = (text: string) => text.replaceAll(/./gs, (char) => (draw(60) === 0 ? (" :\n9-"[draw(6)] ?? "") : char));
  const attempt = <T>(parse: () => readonly T[]) => {
    try {
      return parse();
    } catch (error) {
      expect(String(error)).toMatch(/incomplete|no known mode/);
      return [];
    }
  };
  for (let round = 0; round < 500; round++) {
    const bonds = attempt(() => [parseBond("b", damage(round % 2 ? backup : lacp(partner("02:00:00:00:00:09"))))]);
    expect(Schema.is(Facts)({ bonds, drbd: attempt(() => parseDrbdState(damage(version9), "").devices), tools: [] })).toBe(true);
  }
});

it.each([
  [{ command: ["cat"] }, "absolute path"],
  [{ file: "/a", command: ["/b"] }, "either"],
  [{ file: "/a", maxage: "1s" }, 'the key "maxage"'],
  [{ file: "/a", states: { Idle: "fine" } }, "healthy, busy, failed"],
])("an adapter with %j is refused", (fields, why) => {
  expect(() => parseAdapter(JSON.stringify({ states: { Idle: "healthy" }, ...fields }))).toThrow(why);
});

it("a reading becomes unknown when the next one hangs", async () => {
  let reads = 0;
  const source = new Source("it", () => (reads++ === 0 ? "up" : new Promise<string>(() => undefined)), 5_000, 0);
  await source.poll(0);
  for (const now of [5_000, 10_000]) void source.poll(now);
  expect([source.reading(30_000), source.reading(30_001), reads]).toEqual([
    { value: "up", ageMs: 30_000 },
    { unknown: "it has not answered for 30 s" },
    2,
  ]);
});
