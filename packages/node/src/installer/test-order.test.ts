import { constants, readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { randomBytes } from "node:crypto";
import { describe, expect, it } from "vitest";
import type { TestResult, TestSuite } from "@aether/core/internal/metal/install-protocol/hardware-tests";
import { FakeRoot } from "../host/hardware/testing/fake-root.ts";
import { resolveLink } from "../host/hardware/sysfs.ts";
import type { Bench } from "./attempt.ts";
import { Refused } from "./cluster.ts";
import { testDisks } from "./hardware-tests/disks.ts";
import { testMemory } from "./hardware-tests/memory.ts";
import { testHardware } from "./test-order.ts";

const mib = 2 ** 20;
const macs = ["3c:ec:ef:00:00:01", "3c:ec:ef:00:00:02"] as const;
const quiet = async (): Promise<void> => undefined;

function aHost(): FakeRoot {
  const host = new FakeRoot();
  host.put("proc", { meminfo: `MemAvailable: ${220 * 1024} kB\nHardwareCorrupted: 0 kB\n` });
  host.addDisk("vda", 3 * mib + 512, "pci0000:00/0000:00:04.0/virtio1", { serial: "SSD-1" });
  host.addCard("eth0", macs[0], { speed: "10000\n", duplex: "full\n", "statistics/rx_crc_errors": "7\n" });
  host.addCard("eth1", macs[1], { carrier: "0\n", speed: "-1\n" });
  return host;
}

/** `onEcho` runs in the middle of the test of links. */
async function run(host: FakeRoot, suite: Partial<TestSuite>, onEcho = (): void => undefined): Promise<readonly string[]> {
  let results: readonly TestResult[] = [];
  const call = async (name: string, request: { readonly results: readonly TestResult[] }) => {
    if (name === "echo") onEcho();
    if (name === "test-results") results = request.results;
  };
  const order = { order: "test", digest: "", suite: { memory: null, disks: null, links: null, ...suite } } as const;
  await testHardware({ box: host, cluster: { call } as unknown as Bench["cluster"], inform: () => undefined }, order);
  return results.map(({ passed, text }) => `${passed ? "ok" : "FAILED"} ${text}`);
}

it("passes good hardware", async () => {
  const suite = {
    memory: "full",
    disks: { depth: "full", names: ["/dev/vda"] },
    links: { macs, linksMin: 1, mbpsMin: 10_000 },
  } as const;
  expect(await run(aHost(), suite)).toEqual([
    "ok memory: 16 MiB written and read back twice",
    "ok disk /dev/vda (serial SSD-1): all 3 MiB read",
    `ok NIC eth0 (${macs[0]}): link up at 10000 Mbit/s`,
    `ok NIC eth1 (${macs[1]}): no link, and not needed`,
  ]);
});

describe("tests that break off", () => {
  const links = { macs, linksMin: 1, mbpsMin: null };
  const throwing = (error: Error) => (): never => {
    throw error;
  };
  const refusal = (reason: string) => new Refused({ rejected: true, reason, message: "no", hint: "" });

  it.each([new RangeError("no"), refusal("invalid")])("fail for %o, which another try would meet again", async (error) => {
    expect(await run(aHost(), { links }, throwing(error))).toEqual(["FAILED links: the test broke off: no"]);
  });

  it.each(["stale", "unreachable"])("say nothing of the hardware when the cluster is %s", async (reason) => {
    await expect(run(aHost(), { links }, throwing(refusal(reason)))).rejects.toThrow(Refused);
  });
});

describe("memory", () => {
  it.each([0, 1])("fails for one bit that is stuck at %i", async (value) => {
    const blocks: Buffer[] = [];
    const allocate = (): Buffer => blocks[blocks.push(Buffer.alloc(4 * mib)) - 1]!;
    const stick = async (): Promise<void> => void blocks[2]!.writeUInt8((blocks[2]!.readUInt8(77) & 0xfe) | value, 77);
    expect(await testMemory(aHost().root, "full", stick, allocate)).toMatchObject({
      passed: false,
      text: "memory: 1 of 4 blocks of 4 MiB read back wrong",
    });
  });

  it("fails when two addresses reach the same cells", async () => {
    const shared = Buffer.alloc(4 * mib);
    expect((await testMemory(aHost().root, "full", quiet, () => shared)).text).toContain("3 of 4 blocks");
  });

  it("fails for errors that ECC hides from the patterns", async () => {
    const host = aHost();
    const count = async (errors: number): Promise<void> =>
      host.put("sys/devices/system/edac/mc/mc0", { ce_count: `${errors}\n` });
    await count(1);
    expect((await testMemory(host.root, "quick", quiet)).passed).toBe(true);
    expect((await testMemory(host.root, "quick", () => count(3))).text).toBe("memory: ECC corrected 2 errors during the test");
  });
});

describe("disks", () => {
  it.each(["quick", "full"] as const)("are opened read-only by the %s test, and keep every byte", async (depth) => {
    const host = aHost();
    const disk = host.at("dev/vda");
    const data = randomBytes(3 * mib + 512);
    writeFileSync(disk, data);
    const writtenAt = statSync(disk).mtimeMs;
    const modes = new Set<number>();
    await testDisks(host.root, { depth, names: ["/dev/vda"] }, async () => {
      const open = readdirSync("/proc/self/fd").filter((fd) => resolveLink("/proc/self/fd", fd) === disk);
      for (const fd of open) {
        const flags = /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, "utf8"))?.[1] ?? "";
        modes.add(Number.parseInt(flags, 8) & (constants.O_WRONLY | constants.O_RDWR));
      }
    });
    expect([...modes]).toEqual([constants.O_RDONLY]);
    expect([readFileSync(disk).equals(data), statSync(disk).mtimeMs]).toEqual([true, writtenAt]);
  });

  it("fail each by itself, also at the last block of a large one", async () => {
    const host = aHost();
    host.addDisk("vdb", 2 ** 40, "pci0000:00/0000:00:05.0/virtio2");
    truncateSync(host.at("dev/vdb"), 2 ** 40 - 512);
    host.link("sys/block/vdc/device", "sys/devices/pci0000:00/0000:00:06.0/virtio3");
    host.put("sys/block/vdc", { size: "4096\n" });
    host.put("dev/vdc", {});
    expect(await run(host, { disks: { depth: "quick", names: ["/dev/vda", "/dev/vdb", "/dev/vdc", "/dev/vdd"] } })).toEqual([
      expect.stringMatching(/^ok disk \/dev\/vda/),
      "FAILED disk /dev/vdb: reading at 1048575 MiB failed: the disk ends before its stated size",
      expect.stringMatching(/^FAILED disk \/dev\/vdc: reading at 0 MiB failed: EISDIR/),
      "FAILED disk /dev/vdd: it has vanished since the inspection",
    ]);
  });
});

describe("links", () => {
  it.each([
    [{ speed: "100\n" }, "100 Mbit/s where the class asks for 1000"],
    [{ duplex: "half\n" }, "half duplex"],
    [{ carrier_down_count: "2\n" }, "the link went down 2 times during the tests"],
    [{ "statistics/rx_crc_errors": "10\n" }, "3 damaged frames during the tests"],
    [{ carrier: "0\n" }, "no link"],
  ])("fail for %o", async (files, fault) => {
    const host = aHost();
    const links = { macs: [macs[0]], linksMin: 1, mbpsMin: 1_000 };
    expect(await run(host, { links }, () => host.put("sys/class/net/eth0", files))).toEqual([
      `FAILED NIC eth0 (${macs[0]}): ${fault}`,
    ]);
  });

  it("fail for a bond with too few cables", async () => {
    expect((await run(aHost(), { links: { macs, linksMin: 2, mbpsMin: null } }))[1]).toBe(
      `FAILED NIC eth1 (${macs[1]}): no link`,
    );
  });
});
