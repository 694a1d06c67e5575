import { isIP, SocketAddress } from "node:net";
import * as Schema from "effect/Schema";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { changeText, diffInventories, inventoryDigest } from "./changes.ts";
import { meets, parseExpression, type Expression } from "./expression.ts";
import { factText } from "./facts.ts";
import { matchesGlob, parseGlob, type Glob } from "./glob.ts";
import { findPinned, identityKeys, normaliseIdentity, stableIdOf } from "./identity.ts";
import { MachineInventory } from "./inventory.ts";
import { ipText, parseIp } from "../../kernel/ip.ts";
import { aDisk, aNic, anInventory } from "./testing/inventories.ts";

const seeded = { seed: 18, numRuns: 1_000 };
const textOf = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 12 });

describe("identity", () => {
  it.each([
    ["03000200-0400-0500-0006-000700080009", "To Be Filled By O.E.M."],
    ["00000000-0000-0000-0000-000000000000", "Default string"],
    ["FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF", "0000000"],
    ["Not Settable", " System Serial Number\n"],
  ])("is not given by %s or %j", (uuid, serial) => {
    expect(identityKeys({ uuid, serial, macs: ["00:00:00:00:00:00", "ff:ff:ff:ff:ff:ff", "banana!"] })).toEqual([]);
  });

  it("has one spelling, and keeps a UUID that only begins with zeros", () => {
    const macs = ["3CEC.EF00.1122", "3c-ec-ef-00-11-22", "02:00:00:00:00:01"];
    expect(normaliseIdentity({ uuid: "00000000-0000-0000-0000-002590EB9628\n", serial: " E0962 ", macs })).toEqual({
      uuid: "00000000-0000-0000-0000-002590eb9628",
      serial: "E0962",
      macs: ["02:00:00:00:00:01", "3c:ec:ef:00:11:22"],
    });
  });

  it("of a disk is the strongest id that no other disk has, and finds it under another name", () => {
    const disks = [
      aDisk({ wwn: "0x5A", serial: "S1" }),
      aDisk({ serial: "S2", byPath: "p1" }),
      aDisk({ wwn: "0x0000", serial: "S2" }),
    ];
    expect(disks.map((disk) => stableIdOf(disk, disks))).toEqual(["wwn:0x5a", "path:p1", null]);
    expect(findPinned("wwn:0x5a", [aDisk(), aDisk({ name: "/dev/sdz", wwn: "0x5a" })])?.name).toBe("/dev/sdz");
    expect([findPinned("serial:S2", disks), findPinned("serial:S1", [aDisk({ serial: "S1", bootMedium: true })])]).toEqual([
      null,
      null,
    ]);
  });
});

describe("an inventory", () => {
  const before = anInventory(1, { nics: [aNic(), aNic({ mac: "52:54:00:00:00:02" })] });

  it("takes any text once factText has cleaned it, and no control character otherwise", () => {
    const withProduct = (product: string) => Schema.is(MachineInventory)({ ...before, dmi: { ...before.dmi, product } });
    const raws = ["\0a\r\n\u001B\u0085\u2028\uD800\uFFFF", "😀".repeat(200), "é ".repeat(200)];
    expect(raws.map((raw) => withProduct(factText(raw)))).toEqual([true, true, true]);
    expect(["\u001B[2J", "a\u202Eb", "x".repeat(129)].map(withProduct)).toEqual([false, false, false]);
  });

  it("keeps its digest across boots, installations and firmware updates", () => {
    const content = { state: "data", table: "gpt", signatures: [{ partition: 1, type: "ext4", label: "home" }] } as const;
    const disks = before.disks.toReversed().map((disk, at) => ({ ...disk, name: `/dev/vd${at}`, hctl: `${at}:0:0:0`, content }));
    const after = {
      ...before,
      memoryBytes: before.memoryBytes - 300e6,
      firmware: { ...before.firmware, version: "2.0" },
      disks: [aDisk({ bootMedium: true }), aDisk({ removable: true }), ...disks],
      nics: before.nics.toReversed().map((nic) => ({ ...nic, name: "eno1", carrier: false, addresses: ["10.0.0.9"] })),
    };
    expect(inventoryDigest(after)).toBe(inventoryDigest(before));
    expect(diffInventories(before, after).map(changeText)).toContain('disk serial:SSD-1 content: empty -> gpt, ext4 "home"');
    expect(diffInventories(before, after).filter(({ hardware }) => hardware)).toEqual([]);
  });

  it("has the digest that rows of this release hold", () => {
    expect(inventoryDigest(before)).toMatchInlineSnapshot(`"c78a11991f80702ca3589e8fabfd685c6e21b8b71cb675a0dfa24d960a825b2c"`);
  });

  it.each([
    [{ memoryBytes: 16 * 2 ** 30 }, "memory: 8 GiB -> 16 GiB"],
    [{ nics: before.nics.slice(1) }, "nic 52:54:00:00:00:01 is gone: network card"],
    [
      { disks: [...before.disks, aDisk({ serial: "N", bytes: 1_024 })] },
      "disk serial:N is new: QEMU HARDDISK 1 KiB (1024 bytes)",
    ],
  ])("tells changed hardware %#", (change, text) => {
    expect(inventoryDigest({ ...before, ...change })).not.toBe(inventoryDigest(before));
    expect(diffInventories(before, { ...before, ...change }).map(changeText)).toEqual([text]);
  });
});

describe("conditions", () => {
  it.each([
    ["= 10", ["11"], true],
    ["<range-in> [ 10 20 )", ["10"], true],
    ["<range-in> [10 20)", ["20"], false],
    ["<or> 1 <or> 2", ["2"], true],
    ["!= 5", [""], false],
  ])("%s on the number %j is %s", (text, facts, met) => {
    expect(meets(parseExpression(text, "number") as Expression, facts)).toBe(met);
  });

  it.each([
    ["<in> SAMSUNG", ["A Samsung SSD"], true],
    ["s< b", ["a"], true],
    ["s>= b", ["a"], false],
    ["s!= a", [""], false],
    ["<all-in> aes avx", ["aes", "avx2"], false],
    ["<all-in> ssd 860", ["SSD EVO 860"], true],
    ["<not> a", ["a", "b"], false],
    ["<not> <in> a", ["b"], true],
    ["<not> <empty>", [], false],
    ["<in-net> 2001:db8::/32", ["10.0.0.1", "2001:db8::4"], true],
  ])("%s on the text %j is %s", (text, facts, met) => {
    expect(meets(parseExpression(text, "text") as Expression, facts)).toBe(met);
  });

  it.each(["", ">= 5", "<like> a", "a <or> b", "ZA*", "<or> <glob> a", "<glob> [!a]", "<glob> [z-a]", "<in-net> 10.0.0.0"])(
    "refuses %j",
    (text) => {
      expect(parseExpression(text, "text")).toBeTypeOf("string");
    },
  );

  it("match globs as the same regular expression would", async () => {
    await fc.assert(
      fc.property(textOf("a", "b", "*", "?", "[a-b]"), textOf("a", "b", "c"), (pattern, text) => {
        const expected = new RegExp(`^${pattern.replaceAll(/\*+/g, ".*").replaceAll("?", ".")}$`).test(text);
        return matchesGlob(parseGlob(pattern) as Glob, text) === expected;
      }),
      seeded,
    );
  });

  it("end on a glob that would keep a backtracking matcher for ever", () => {
    expect(matchesGlob(parseGlob(`${"*a".repeat(31)}*b`) as Glob, "a".repeat(256))).toBe(false);
  });
});

it("addresses are read and written as Node does", async () => {
  await fc.assert(
    fc.property(textOf("0:", "0:0:", ":", "1", "f0:", "0", "255.", "1.", "256"), (text) => {
      fc.pre(!(text.includes(":") && text.includes(".")));
      expect(parseIp(text) !== null).toBe(isIP(text) !== 0);
    }),
    seeded,
  );
  await fc.assert(
    fc.property(fc.array(fc.constantFrom("0", "0000", "A0", "100"), { minLength: 8, maxLength: 8 }), (groups) => {
      const { address } = new SocketAddress({ address: groups.join(":"), family: "ipv6" });
      fc.pre(!address.includes("."));
      expect(ipText(parseIp(groups.join(":"))!)).toBe(address);
    }),
    seeded,
  );
});
