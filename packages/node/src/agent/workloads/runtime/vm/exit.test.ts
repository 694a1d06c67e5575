import { templateOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { guestExit, startLine } from "./exit.ts";

const off = "[ 2.1] reboot: Power down\r\n";
const reset = "[ 2.1] reboot: Restarting system\r\n";

it.each([
  ["a command's exit code", "qemu", ["job"], `no line endaether: exit code 3\r\n${off}`, 3],
  ["a command that never ended", "qemu", ["job"], off, null],
  ["the success of an earlier run", "qemu", ["job"], `aether: exit code 0\r\n${startLine}\n`, null],
  ["a panic before the disks were flushed", "qemu", ["job"], "aether: exit code 0\r\nKernel panic - not syncing: x", 1],
  ["a guest that powers off", "qemu", [], off, 0],
  ["a guest that reboots", "qemu", [], reset, null],
  ["a guest that ends in silence", "qemu", [], "", null],
  ["a reboot in place of a power switch", "firecracker", [], reset, 0],
  [
    "a power-off without a power switch",
    "firecracker",
    [],
    "[ 2.1] reboot: Power off not available: System halted instead\r\n",
    0,
  ],
  ["a halt before the command has ended", "firecracker", ["job"], "[ 2.1] reboot: System halted\r\n", null],
] as const)("judges %s", (_, engine, command, log, code) => {
  const template = templateOf({ command, vm: { engine, machine: "q35", balloon: false } });
  expect(guestExit({ code: 0, signal: null, oom: false }, log, template).code).toBe(code);
});
