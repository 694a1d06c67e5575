import type { IncomingMessage } from "node:http";
import { aDisk, anInventory } from "@aether/core/internal/metal/hardware/testing/inventories";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { casesOf, FakeRoot } from "../host/hardware/testing/fake-root.ts";
import type { Call } from "./client.ts";
import { createStepRunner } from "./attempt.ts";
import { Cluster } from "./cluster.ts";
import { consoleLine } from "./console.ts";
import { followOrders, type OrderPorts } from "./orders.ts";
import { imageSettings, parseSettings, withAccess } from "./settings.ts";
import { nixosCommands } from "./systems/nixos.ts";
import { FileBox } from "./testing/file-box.ts";

const refusal = (reason: string): object => ({ rejected: true, reason, message: reason, hint: "" });

/** Each call takes the next answer; the last is repeated. Time passes only in pauses. */
function scripted(...answers: object[]) {
  const log: string[] = [];
  const box = new FileBox(2 ** 20);
  let now = 0;
  const sleep = async (ms: number): Promise<void> => void (now += ms);
  const answer = async (call: string): Promise<object> => (
    log.push(call),
    (answers.length > 1 ? answers.shift() : answers[0]) ?? {}
  );
  const cluster = new Cluster({
    client: {
      call: ((name, request) => answer("after" in request ? `order after ${request.after}` : name)) as Call,
      download: (_, offset) => answer(`download ${offset}`) as Promise<IncomingMessage>,
    },
    announcement: async () => ({ token: "", identity: anInventory().identity, boot: "" }),
    onRetry: async () => undefined,
    sleep,
  });
  let areOpen = false;
  const shells = (open: boolean): void => void (open !== areOpen && log.push(`shells ${(areOpen = open)}`));
  const ports: OrderPorts = {
    ...box.bench(),
    cluster,
    inspect: async () => anInventory(1, { disks: [aDisk()] }),
    shells,
    sleep,
    now: () => now,
  };
  return { log, box, cluster, ports };
}
const announced = { machine: "box-1" };

it("follows its orders, waits by their tags, and announces itself again when it is forgotten", async () => {
  const { log, box, ports } = scripted(
    refusal("unreachable"),
    announced,
    { order: "inspect", tag: "1" },
    {},
    { order: "wait", reason: "no rule matches", next: "aether fleet enrollment explain box-1", tag: "2" },
    refusal("unauthenticated"),
    announced,
    { order: "rescue", tag: "3" },
    { order: "boot-disk", reason: "it is active", tag: "4" },
    { order: "dance", tag: "5" },
    refusal("forbidden"),
  );
  await followOrders(ports);
  expect(log.slice(0, 13).join(", ")).toBe(
    "announce, announce, order, facts, order, order after 2, announce, order after 2, " +
      "shells true, order after 3, shells false, order after 4, order after 5",
  );
  expect(box.printed.slice(0, 5)).toEqual([
    "waiting: no rule matches; next: aether fleet enrollment explain box-1",
    expect.stringContaining("root shell"),
    "waiting: it is active, but no disk holds a system to start",
    expect.stringContaining("boot a newer image"),
    "error: forbidden",
  ]);
  expect(box.printed.at(-1)).toContain("no order for 30 minutes");
  expect(log.length).toBeLessThan(80);
});

it("keeps the shells of a rescue open while it inspects", async () => {
  const orders = [{ order: "rescue", tag: "1" }, { order: "inspect", tag: "2" }, {}, { order: "dance", tag: "3" }];
  const { log, ports } = scripted(announced, ...orders, refusal("forbidden"));
  await followOrders(ports);
  expect(log.slice(2, 7)).toEqual(["shells true", "order after 1", "facts", "order", "shells false"]);
});

it("gives up a call after a limited number of tries", async () => {
  const { log, cluster } = scripted(announced, refusal("no_leader"));
  await expect(cluster.call("order", {})).rejects.toThrow("no_leader");
  expect(log).toHaveLength(102);
});

it("delivers a receipt after the cluster was down for an hour", async () => {
  const outage = Array.from({ length: 700 }, () => refusal("no_leader"));
  const { cluster, ports } = scripted(announced, ...outage, {});
  await cluster.call("receipt", { plan: "plan", disk: "disk", system: null });
  expect(ports.now()).toBeGreaterThan(3_600_000);
});

it("asks for the next order after one that took hours", async () => {
  const { log, ports } = scripted(announced, { order: "inspect", tag: "1" }, {}, refusal("forbidden"));
  await followOrders({ ...ports, inspect: () => ports.sleep(7_200_000).then(ports.inspect) });
  expect(log.slice(0, 4)).toEqual(["announce", "order", "facts", "order"]);
});

it("goes on with a broken download where it stopped, and gives up on one that brings nothing", async () => {
  const body = (text: string) => ({
    async *[Symbol.asyncIterator]() {
      if (text !== "") yield Buffer.from(text);
      throw new Error("reset");
    },
  });
  const { log, cluster } = scripted(announced, body("ab"), refusal("unreachable"), body("cd"), body(""));
  const got: string[] = [];
  await expect(async () => {
    for await (const chunk of cluster.download("digest", 5)) got.push(chunk.toString());
  }).rejects.toThrow("breaks off at byte 4 of 5");
  expect([got, log.slice(1, 5)]).toEqual([
    ["ab", "cd"],
    ["download 0", "download 2", "download 2", "download 4"],
  ]);
});

it("repeats the report of a long step, and ends the step when the plan is withdrawn", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const { log, ports } = scripted(announced, {}, {}, refusal("conflict"));
  const work = createStepRunner(ports, "plan")("wipe", "wiping", async (progress) => {
    for (let minute = 0; minute < 9; minute++, progress(minute, 9)) await vi.advanceTimersByTimeAsync(60_000);
  });
  await expect(work).rejects.toThrow("conflict");
  expect(log).toEqual(["announce", "step", "step", "step"]);
});

it("shows what others say as one plain line", () => {
  expect(consoleLine("a\u001b[2J\r\nb\u009b")).toBe("aether: a [2J b\n");
});

describe("the image's settings", () => {
  const fields = { format: 1, addresses: ["192.0.2.1:8401"], token: `aether1${`.${"a".repeat(32)}`.repeat(3)}` };
  const parse = (more: object) => parseSettings(Buffer.from(JSON.stringify({ ...fields, ...more })));

  it("count only on an initramfs", () => {
    const host = new FakeRoot();
    host.put("proc/self", { mounts: "rootfs / rootfs rw 0 0\n" });
    expect(imageSettings(host.root)).toBeNull();
    host.put("etc/aether", { "installer.json": `\uFEFF${JSON.stringify(fields)}\r\n` });
    expect(imageSettings(host.root)?.addresses).toEqual(fields.addresses);
    host.put("proc/self", { mounts: "rootfs / rootfs rw 0 0\n/dev/sda2 / ext4 rw 0 0\n" });
    expect(imageSettings(host.root)).toBeNull();
  });

  it("name what is wrong", () => {
    expect(() => parse({ format: 2 })).toThrow("format");
    expect(() => parse({ addresses: ["host"] })).toThrow("addresses");
    expect(() => parse({ token: 1 })).toThrow("token");
    for (const network of [{ vlan: 0 }, { bond: null }, { address: "192.0.2.7" }, { gateway: "x" }, { constructor: 1 }])
      expect(() => parse({ network })).toThrow(`network.${Object.keys(network)[0]}`);
  });

  it("take newer addresses and a newer pin from the agent", () => {
    const newer = withAccess(parse({}), JSON.stringify({ addresses: ["192.0.2.2:1"], pin: "b".repeat(32), clusterId: 7 }));
    expect(newer).toMatchObject({
      addresses: ["192.0.2.2:1", "192.0.2.1:8401"],
      token: { pin: "b".repeat(32), clusterId: "a".repeat(32) },
    });
    expect(withAccess(parse({}), "{")).toEqual(parse({}));
  });
});

it.each(casesOf<{ flake: string; attribute: string; expected: string }>("flakes"))(
  "case $id: NixOS gets its boot loader last",
  (flake) => {
    expect(nixosCommands.install("/mnt", flake).join(" ")).toBe(
      `nixos-install --root /mnt --flake ${flake.expected} --no-write-lock-file --no-channel-copy --no-root-passwd --no-bootloader`,
    );
    expect(nixosCommands.bootLoader("/mnt").join(" ")).toBe(
      "env NIXOS_INSTALL_BOOTLOADER=1 nixos-enter --root /mnt -- /nix/var/nix/profiles/system/bin/switch-to-configuration boot",
    );
  },
);
