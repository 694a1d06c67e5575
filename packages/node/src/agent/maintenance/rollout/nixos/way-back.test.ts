import { gzipSync, zstdCompressSync } from "node:zlib";
import { expect, it } from "vitest";
import { FakeRoot } from "../../../../host/hardware/testing/fake-root.ts";
import type { DriverHost } from "../driver.ts";
import { requireKillMode, requireSoftdog, requireSwitchable } from "./way-back.ts";

const archive = (...names: string[]): Buffer =>
  Buffer.from(`${[...names, "TRAILER!!!"].map((name) => `070701${"0".repeat(104)}${name}\0`).join("")}\0\0\0`);
const microcode = archive("kernel/x86/microcode/GenuineIntel.bin");
const softdog = "lib/modules/6.6/kernel/drivers/watchdog/softdog.ko";

it.each([
  ["zstd behind microcode", [microcode, zstdCompressSync(archive(`${softdog}.xz`))], true],
  ["gzip", [gzipSync(archive(softdog))], true],
  ["no compressor", [archive(softdog)], true],
  ["only a line in modules.order", [zstdCompressSync(archive("modules.order", `${softdog}\n`))], false],
  ["another compressor", [microcode, Buffer.from("\xfd7zXZ", "latin1")], false],
  ["only microcode", [microcode], false],
])("an initrd with %s", async (_, parts, isTaken) => {
  const host = new FakeRoot();
  host.put("", { initrd: Buffer.concat(parts) });
  const refusal = await requireSoftdog(host.at("initrd")).catch((error: Error) => error.message);
  expect(refusal).toEqual(isTaken ? undefined : expect.stringContaining("boot.initrd.kernelModules"));
});

it.each([
  [{ "agent.service": "[Service]\nKillMode=process\n" }, undefined],
  [{ "agent.service": "[Service]\n# KillMode=process\n" }, "KillMode=control-group in the new system"],
  [{ "agent.service": "KillMode=process", "agent.service.d/overrides.conf": "KillMode=mixed" }, "KillMode=mixed"],
  [{ "other.service": "" }, undefined],
])("a new system with the units %j", async (units, why) => {
  const host = new FakeRoot();
  host.put("", { "proc/self/cgroup": "0::/system.slice/agent.service/main\n" });
  host.put("new/etc/systemd/system", units);
  const refusal = await requireKillMode({ root: host.root } as DriverHost, host.at("new")).catch((error: Error) => error.message);
  expect(refusal).toEqual(why && expect.stringContaining(why));
});

it.each([
  ['{"dbus-implementation":"broker"}', 'dbus-implementation without a reboot; roll this system out with activation = "reboot"'],
  ['{"dbus-implementation":"dbus","new":"1"}', undefined],
  ["{}", undefined],
])("a switch to a system with the inhibitors %s", async (inhibitors, refusal) => {
  const host = new FakeRoot();
  host.put("", { "old/switch-inhibitors": '{"dbus-implementation":"dbus"}', "new/switch-inhibitors": inhibitors });
  const fault = await requireSwitchable(host.at("old"), host.at("new")).catch((error: Error) => error.message);
  expect(fault).toEqual(refusal === undefined ? undefined : expect.stringContaining(refusal));
});
