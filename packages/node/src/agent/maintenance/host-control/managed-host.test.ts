import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { anInventory } from "@aether/core/internal/metal/hardware/testing/inventories";
import type { Orders } from "../../ports.ts";
import { hostControl, ownFacts, ownsHost, type HostControl } from "./host-control.ts";
import { MachineReporter } from "./machine-reporter.ts";
import { Rebooter } from "./rebooter.ts";
import { WithHostControl, type HostControlOptions } from "./with-host-control.ts";

const quiet = { info: () => undefined, warn: () => undefined };
const options: HostControlOptions = {
  node: "a",
  bootId: "boot-1",
  reboot: "off",
  folder: memoryFolder(),
  access: () => ({ addresses: [], clusterId: "", ca: "" }),
  log: quiet,
  onChange: () => undefined,
};
const orders = (things: Record<string, unknown>, more: Partial<Orders> = {}): Orders => ({
  view: { epoch: { generation: 1, index: 1 }, things, refused: [] },
  carries: false,
  settled: true,
  leaseUntil: 0,
  ...more,
});
const order = (boot: string | null, more?: Partial<Orders>) => orders({ "node-reboot/a": { reboot: "0000abcd", boot } }, more);

function memoryFolder(): HostControlOptions["folder"] {
  const files = new Map<string, unknown>();
  return {
    read: async <T>(file: string) => (files.get(file) as T | undefined) ?? null,
    save: async (file, content) => void files.set(file, content),
  };
}

function standIn() {
  const calls: string[] = [];
  const control: HostControl = { refusal: null, reboot: async (into) => void calls.push(into) };
  return { calls, control };
}

describe("an agent owns its host", () => {
  const unit = { env: { INVOCATION_ID: "5f0c" }, parent: 1, cgroups: "0::/system.slice/aether-agent.service/agent\n" };

  it.each([
    [{}, true],
    [{ cgroups: "1:name=systemd:/system.slice/aetherd.service\n" }, true],
    [{ parent: 4711 }, false],
    [{ cgroups: "0::/system.slice/aetherd-agent.service\n" }, true],
    [{ env: {} }, false],
    [{ cgroups: "0::/system.slice/aether-agent-second.service\n" }, false],
    [{ cgroups: "0::/user.slice/user@1000.service/app.slice/aether-agent.service\n" }, false],
  ])("with %j: %s", (changes, owns) => expect(ownsHost({ ...unit, ...changes })).toBe(owns));

  it("not here, and not when that is turned off", () => {
    const never = () => Promise.reject(new Error("it must not be called"));
    expect(hostControl({ ...options, reboot: "auto" }, ownFacts(), never).refusal).toContain("may not reboot or change the host");
    expect(hostControl(options, unit, never).refusal).toContain("AETHER_REBOOT=off");
  });
});

describe("the order to reboot", () => {
  it("is obeyed once, by the boot that it names, while the node is drained", () => {
    const { calls, control } = standIn();
    const rebooter = new Rebooter(options, control);
    for (const idle of [order(null), order("boot-0"), order("boot-1", { carries: true }), order("boot-1", { settled: false })])
      rebooter.obey(idle);
    expect(calls).toEqual([]);
    for (const again of [order("boot-1"), order("boot-1")]) rebooter.obey(again);
    expect(calls).toEqual(["system"]);
  });

  it("is refused without a boot id, and reports a program that fails", async () => {
    const blind = new Rebooter(
      options,
      hostControl({ reboot: "/bin/true", bootId: null }, ownFacts(), async () => undefined),
    );
    blind.obey(order(null));
    expect(blind.states["node-reboot/a"]?.refusal).toContain("no boot id");
    const failing = new Rebooter(
      options,
      hostControl({ ...options, reboot: "/bin/false" }, ownFacts(), async () => undefined),
    );
    failing.obey(order("boot-1"));
    await expect.poll(() => failing.states["node-reboot/a"]?.refusal).toBe("/bin/false system failed: code 1");
  });

  it("counts only when a member has said it, not when it is read from the disk", async () => {
    const stored = order("boot-1");
    const warn = vi.fn<HostControlOptions["log"]["warn"]>();
    const work = { obey: () => undefined, observe: () => ({ running: [], states: {} }) };
    const box = new WithHostControl(work, stored.view, { ...options, reboot: "/bin/true", log: { ...quiet, warn } });
    box.obey(stored);
    await import("./managed-host.ts");
    box.obey(stored);
    box.obey(order(null));
    await expect.poll(() => box.observe().states).toHaveProperty("node-reboot/a");
    expect(warn).not.toHaveBeenCalled();
  });
});

const machine = (inspection: number, installerOrder: object | null = null) =>
  orders({ "machine/m1": { system: null, inspection, order: installerOrder } });

describe("the agent of a machine", () => {
  it("reports its system, and reads its facts again when it is asked to", async () => {
    const root = mkdtempSync(join(tmpdir(), "aether-box-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    let read = 0;
    const reporter = new MachineReporter(options, standIn().control, { root, inspect: async () => anInventory(++read) });
    const reported = (inspection: number) => {
      reporter.obey(machine(inspection));
      return expect.poll(() => reporter.states["machine/m1"]);
    };
    await reported(1).toEqual({ plan: null, system: null, facts: anInventory(1), fault: null });
    mkdirSync(join(root, "etc/aether"), { recursive: true });
    writeFileSync(join(root, "etc/aether/machine.json"), '{"plan":"p","system":"s"}');
    await reported(1).toMatchObject({ plan: null });
    await reported(2).toEqual({ plan: "p", system: "s", facts: anInventory(2), fault: null });
    writeFileSync(join(root, "etc/aether/machine.json"), "{");
    await reported(3).toMatchObject({ plan: null, fault: expect.stringContaining("damaged") });
  });

  it("reports a fault in place of facts that fit no frame, because its receipt also proves an installation", async () => {
    const signatures = Array.from({ length: 16 }, (_, partition) => ({ partition, type: "xfs", label: "x".repeat(128) }));
    const disk = { content: { state: "data", table: "gpt", signatures } };
    const inventory = { ...anInventory(1), disks: Array.from({ length: 128 }, () => disk) } as never;
    const reporter = new MachineReporter(options, standIn().control, { root: "/nowhere", inspect: async () => inventory });
    reporter.obey(machine(1));
    await expect.poll(() => reporter.states["machine/m1"]?.fault).toMatch(/too large to report/);
    expect(reporter.states["machine/m1"]?.facts).toBeNull();
  });

  it("boots the installer once for an order, also if the box comes back in its system", async () => {
    const { calls, control } = standIn();
    const folder = memoryFolder();
    const boot = (bootId: string, used = control) => {
      const reporter = new MachineReporter({ ...options, bootId, folder }, used, {
        root: "/nowhere",
        inspect: async () => anInventory(1),
      });
      reporter.obey(machine(1, { order: "boot-installer", id: 7, boot: null }));
      return expect.poll(() => reporter.states["machine/m1"]?.fault);
    };
    await boot("boot-0", { ...control, refusal: "not mine" }).toBe("not mine");
    await boot("boot-1").toBeNull();
    await boot("boot-2").toContain("and not the installer");
    expect(calls).toEqual(["installer"]);
  });
});
