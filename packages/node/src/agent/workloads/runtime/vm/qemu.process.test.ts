import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { agentFolder } from "../../../../cluster/configuration/agent-folder.ts";
import { freePort } from "../../../../testing/cluster-harness.ts";
import { clearAddresses } from "../../../delivery/addresses/kernel.ts";
import { Rig } from "../../../delivery/addresses/testing/rig.ts";
import { NodeResolver } from "../../../delivery/dns/node-resolver.ts";
import { Launcher } from "../launcher.ts";
import type { Task } from "../runtime.ts";
import { dataDirOf, noInputs } from "../testing/task.ts";
import { macAddress } from "../mac-address.ts";
import { runsGuest } from "./kvm.ts";
import { MachineRuntime } from "./machine-runtime.ts";
import { qemuCommand } from "./qemu-command.ts";
import { Qemu } from "./qemu.ts";
import { askMonitor } from "./qmp.ts";
import { execCases } from "./testing/exec-cases.ts";
import { boot, bootTimeout, canRunGuests, exitOf, file, imageFiles, linux, logOf, run, useGuests } from "./testing/guests.ts";
import { probeVirtiofs } from "./virtiofs.ts";

const hasVirtiofs = (await probeVirtiofs()) === null;
const hasTaps = spawnSync("unshare", ["--net", "ip", "tuntap", "add", "mode", "tap"]).status === 0;

describe.skipIf(!canRunGuests)("QEMU", () => {
  const guest = useGuests();
  let scratch: string;
  beforeAll(() => void (scratch = mkdtempSync(join(tmpdir(), "aether-vm,readonly=on '"))));
  afterAll(() => rmSync(scratch, { recursive: true }));
  const folder = (name: string): string => mkdirSync(join(scratch, name), { recursive: true }) ?? join(scratch, name);
  const newAgent = (task: Task) => new MachineRuntime(new Launcher(dataDirOf(task)), new Qemu(scratch));
  const volume = (name: string, path: string) => ({ name, path, sizeBytes: 64 * MiB, driver: "folder" }) as const;
  const secret = "it's $ecret,\nü";

  describe("a service", () => {
    let task: Task;
    let runtime: MachineRuntime;
    const output = async (script: string) => (await run(runtime, task, script)).output;

    beforeAll(async () => {
      const image = join(scratch, "image.qcow2");
      execFileSync("qemu-img", ["convert", "-O", "qcow2", imageFiles["disk.raw"] ?? "", image]);
      writeFileSync(join(folder("read"), "page"), secret);
      const script = `trap 'echo last words >/data/note; exit 0' INT; printf %s "$WORD" >/run/word; httpd -h /www; echo ready; sleep 600 & wait`;
      const mounts = ["read", "write"].map((name) => ({ source: folder(name), path: `/${name}`, readOnly: name === "read" }));
      task = guest(
        {
          command: ["sh", "-c", script],
          image: file("image"),
          vm: { ...linux, balloon: true, kernelArgs: "one=a,b" },
          ports: [{ name: "http", protocol: "http", to: 80 }],
          volumes: [volume("data", "/data")],
          mounts: hasVirtiofs ? mounts : [],
          stop: { signal: "SIGINT", graceMs: 0 },
        },
        {
          artifacts: { ...imageFiles, image },
          ports: { http: await freePort() },
          volumes: { data: { type: "folder", path: folder("data") } },
        },
      );
      const files = [{ path: "/www/index.html", source: join(folder("read"), "page"), mode: 0o640 }];
      await boot(newAgent(task), task, { environment: { WORD: secret }, files, userData: "#!/bin/sh\necho own >/run/own" });
      runtime = newAgent(task);
      await vi.waitFor(() => expect(logOf(task)).toContain("ready"), bootTimeout);
      await vi.waitFor(() => output("true"), bootTimeout);
    });

    it("is found by a new agent, which starts no second one", async () => {
      expect((await runtime.observe(task)).state).toBe("running");
      await runtime.start(task, noInputs);
      expect(logOf(task).match(/starting the machine/g)).toHaveLength(1);
    });

    it("has its files, variables and user data, and answers at its port", async () => {
      expect(await (await fetch(`http://127.0.0.1:${task.ports["http"]}/`)).text()).toBe(secret);
      expect(await output("hostname; stat -Lc %a /www/index.html; cat /run/own /run/word; sync")).toBe(
        `web-0\n640\nown\n${secret}`,
      );
      expect(readdirSync(task.folder).filter((name) => readFileSync(join(task.folder, name)).includes("$ecret"))).toEqual([]);
    });

    it("has its kernel arguments, a balloon, and the MAC address of its name", async () => {
      const mac = macAddress({ workload: task.workload, slot: task.slot }, "user");
      expect(await output("cat /proc/cmdline /sys/class/net/eth0/address")).toContain(` one=a,b\n${mac}\n`);
      expect(macAddress({ ...task, slot: "1" }, "user")).not.toBe(mac);
      const runFolder = new Launcher(dataDirOf(task)).runFolder(task);
      expect(await askMonitor(runFolder, "query-balloon", AbortSignal.timeout(30_000))).toEqual({ actual: 192 * MiB });
    });

    it.skipIf(!hasVirtiofs)("shares folders, and cannot make a read-only one writable", async () => {
      await output("cp /read/page /write/copy; mount -o remount,rw /read; touch /read/new");
      expect(readFileSync(join(folder("write"), "copy"), "utf8")).toBe(secret);
      expect(readdirSync(folder("read"))).toEqual(["page"]);
    });

    execCases(() => [runtime, task]);

    it("keeps another machine from its port, which says so", async () => {
      const second = guest({ ports: task.template.ports }, { ports: task.ports });
      await expect(boot(newAgent(second), second)).rejects.toThrow(/did not start.*cannot forward a port.*in use/);
    });

    it("stops by its signal, and leaves its volume to a job on a microvm, whose failure is told", async () => {
      const cutOff = await runtime.exec(task, noInputs, { command: ["sleep", "600"] });
      await runtime.stop(task, 100_000);
      expect(await cutOff.exited).toBeGreaterThan(128);
      expect(await exitOf(runtime, task)).toEqual({ code: 0, signal: null, oom: false });
      await expect(output("true")).rejects.toThrow("not running");
      await runtime.remove(task);
      expect(readdirSync(task.folder)).not.toContain("root.disk");

      const volumes = [volume("data", "/data"), volume("root", "/"), { ...volume("more", "/more"), driver: "qcow2" } as const];
      const command = ["sh", "-c", "cat /data/note; echo kept$((1 + 1)) | tee /kept >/more/kept; exit 3"];
      const job = guest(
        { command, image: file("disk.raw"), volumes, vm: { ...linux, machine: "microvm" } },
        {
          volumes: {
            ...task.volumes,
            root: { type: "folder", path: folder("root") },
            more: { type: "folder", path: folder("more") },
          },
        },
      );
      await boot(newAgent(job), job);
      expect(await exitOf(newAgent(job), job)).toMatchObject({ code: 3 });
      expect(logOf(job)).toContain("last words");
      expect(readFileSync(join(folder("root"), "disk.raw")).includes("kept2")).toBe(true);
      expect(readFileSync(join(folder("more"), "disk.qcow2")).includes("kept2")).toBe(true);
    });
  });

  it("gives a machine the lasting address of a service, and as root its names", async () => {
    const server = createServer((_asked, answer) => answer.end("the api\n")).listen(0, "127.0.0.1");
    await once(server, "listening");
    const dataDir = folder("agent");
    const isRoot = process.getuid?.() === 0;
    const rig = new Rig(dataDir);
    const log = { info: () => undefined, warn: () => undefined };
    const resolver = new NodeResolver({
      folder: agentFolder(dataDir),
      key: dataDir,
      log,
      upstreams: [],
      zone: rig.directory.zone,
    });
    vi.stubEnv("AETHER_VM_NETWORK", "");
    onTestFinished(async () => {
      vi.stubEnv("AETHER_VM_NETWORK", "isolated");
      server.close();
      await Promise.all([rig.addresses.close(), resolver.close()]);
      await clearAddresses(dataDir);
    });
    await rig.set("api", "http", [[10_000, { host: "127.0.0.1", port: (server.address() as AddressInfo).port }]]);
    const byNames = "wget -qO- http://api:8000/; nslookup -type=a api-r1.service.aether 10.0.2.3";
    const script = `ifconfig eth0 10.0.2.15; route add default gw 10.0.2.2; wget -qO- http://\${services:api}/; ${isRoot ? byNames : ""}`;
    const plain = guest({ command: ["sh", "-c", script], uses: ["api"], references: true });
    const task = {
      ...plain,
      ...(await rig.addresses.attach(plain)),
      resolver: (await resolver.attach(plain))!,
      ...(isRoot && { engineGid: 54_321 }),
    };
    await boot(newAgent(task), task);
    const { pid } = new Launcher(dataDirOf(task)).locate(task);
    expect(readFileSync(`/proc/${pid}/status`, "utf8")).toMatch(isRoot ? /^Gid:(?:\s54321){4}$/m : /^Gid/m);
    await exitOf(newAgent(task), task);
    expect(logOf(task)).toMatch(isRoot ? /the api\s+the api[^]*api-r1.service.aether\s+Address: 127.0.0.1/ : /the api/);
  });

  it("tells a kernel panic as a failure", async () => {
    const task = guest({ vm: { ...linux, kernelArgs: "rdinit=/bin/true" } });
    await boot(newAgent(task), task);
    expect(await exitOf(newAgent(task), task)).toMatchObject({ code: 1 });
    expect(logOf(task)).toContain("Kernel panic");
  });

  it("boots an image by its boot sector, and kills a guest that ignores the power button", async () => {
    // mov dx, 0x3f8; mov al, "@"; out dx, al; cli; hlt
    const sector = Buffer.alloc(512).fill("baf803b040eefaf4", 0, 8, "hex").fill("55aa", 510, "hex");
    const image = join(scratch, "sector");
    writeFileSync(image, sector);
    const task = guest(
      { image: file("image"), vm: { engine: "qemu", machine: "q35", balloon: false } },
      { artifacts: { image } },
    );
    const runtime = newAgent(task);
    await boot(runtime, task);
    await expect.poll(() => logOf(task)).toContain("@");
    await expect(run(runtime, task, "true")).rejects.toThrow("install qemu-guest-agent");
    await runtime.stop(task, 100);
    expect(await exitOf(runtime, task)).toMatchObject({ signal: "SIGKILL" });
  });

  it.skipIf(!hasTaps)("gives a tenant's machine a card on its tap, and no other way out", () => {
    const task = guest();
    writeFileSync(join(task.folder, "seed.iso"), "seed");
    const command = qemuCommand(task, { hasKvm: false, cpuKilohertz: 1, tap: "tap0", isIsolated: false });
    const paused = [...command.map((word) => (word.startsWith("stdio,") ? "null,id=serial" : word)), "-S", "-monitor", "stdio"];
    const network = execFileSync("unshare", ["--net", ...paused], {
      cwd: task.folder,
      input: "info network\nquit\n",
      timeout: 60_000,
    });
    expect(network.toString()).toMatch(new RegExp(`restrict=on.*${macAddress(task, "tenant")}.*type=tap,ifname=tap0`, "s"));
  });

  it("trusts an accelerator only when a guest finishes under it", async () => {
    expect([await runsGuest("tcg", 60_000), await runsGuest("tcg", 1), await runsGuest("absent", 60_000)]).toEqual([
      true,
      false,
      false,
    ]);
  });

  it("is lacking without its program", async () => {
    const runtime = newAgent(guest());
    const path = process.env["PATH"];
    expect(await runtime.probe()).toBeNull();
    onTestFinished(() => void vi.stubEnv("PATH", path));
    vi.stubEnv("PATH", scratch);
    expect(await runtime.probe()).toBe("qemu-system-x86_64 is not installed");
  });
});
