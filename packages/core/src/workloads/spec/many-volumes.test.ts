import { expect, it } from "vitest";
import { specFeatureLevel, templateFeatureLevel } from "./feature-level.ts";
import { requiredCapabilities } from "./required-capabilities.ts";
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

it("a ninth volume needs members and an agent of 0.7.0", () => {
  const spec = specWith("container", 9);
  expect([...volumeFaults(spec)]).toEqual([]);
  expect([specFeatureLevel(spec), templateFeatureLevel(spec.template)]).toEqual([7, 7]);
  expect(requiredCapabilities(spec.template, undefined)).toContain("level-7:more than 8 volumes");
  expect(templateFeatureLevel(specWith("container", 8).template)).toBeLessThan(7);
});

const qemu = { engine: "qemu", machine: "q35", balloon: false } as const;
const mounts = [{ source: "/a", path: "/a", readOnly: true }];

it.each([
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

it("a singleton's grace above 8 s, virtio-scsi and several replicated volumes need members and an agent of 0.7.0", () => {
  const { volumes } = specWith("vm", 2).template;
  const uses: readonly Partial<Template>[] = [
    { singleton: true, stop: { signal: "SIGTERM", graceMs: 8_001 } },
    { vm: { ...qemu, diskBus: "scsi" } },
    { volumes: volumes.map((entry) => ({ ...entry, replication: { everyMs: 60_000, maxPauseMs: 5_000 } })) },
  ];
  for (const template of uses.map((use) => templateOf(use))) {
    expect([specFeatureLevel({ ...specWith("vm", 0), template }), templateFeatureLevel(template)]).toEqual([7, 7]);
    expect(requiredCapabilities(template, undefined).join()).toContain("level-7:");
  }
});

it("a read-only tmpfs needs an agent of 0.7.0", () => {
  const template = templateOf({ kind: "container", container: { tmpfs: [{ path: "/run", readOnly: true }] } });
  expect(requiredCapabilities(template, undefined)).toContain("level-7:tmpfs.read_only");
});
