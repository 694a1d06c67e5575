import { expect, it } from "vitest";
import type { Template, WorkloadSpec } from "./spec.ts";
import { templateOf } from "./testing/specs.ts";
import { volumeFaults } from "./volume-rules.ts";

function specWith(kind: Template["kind"], count: number): WorkloadSpec {
  const volumes = Array.from({ length: count }, (_, at) => ({
    name: `v${at}`,
    path: `/v${at}`,
    sizeBytes: 1,
    driver: "folder" as const,
  }));
  return { type: "service", template: templateOf({ kind, volumes }) } as WorkloadSpec;
}

const qemu = { engine: "qemu", machine: "q35", balloon: false } as const;
const mounts = [{ source: "/a", path: "/a", readOnly: true }];

it.each([
  ["container", 9, {}, "none"],
  ["process", 9, {}, "has more than 8 volumes"],
  ["vm", 9, { vm: { ...qemu, machine: "microvm" } }, "has more than 8 volumes"],
  ["vm", 16, { vm: qemu }, "none"],
  ["vm", 17, { vm: qemu }, "at most 16 volumes"],
  ["vm", 16, { vm: qemu, mounts }, "at most 16 together"],
  ["vm", 16, { vm: { ...qemu, diskBus: "scsi" }, mounts }, "none"],
] as const)("the fault of a %s with %i volumes and %j", (kind, count, more, fault) => {
  const spec = specWith(kind, count);
  const [found] = volumeFaults({ ...spec, template: { ...spec.template, ...more } });
  expect(found?.message ?? "none").toContain(fault);
});
