import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { freePort } from "../../../../testing/cluster-harness.ts";
import { Launcher } from "../launcher.ts";
import { bootId } from "../processes.ts";
import type { Task } from "../runtime.ts";
import { dataDirOf, noInputs } from "../testing/task.ts";
import { seedLine } from "./console-watch.ts";
import { Firecracker } from "./firecracker.ts";
import { MachineRuntime } from "./machine-runtime.ts";
import { execCases } from "./testing/exec-cases.ts";
import { boot, bootTimeout, canRunGuests, exitOf, file, linux, logOf, run, useGuests, vsockBridge } from "./testing/guests.ts";

const canJail = spawnSync("unshare", ["--mount", "true"]).status === 0;

describe.skipIf(!canRunGuests)("Firecracker, as its published API describes it", () => {
  const guest = useGuests();
  const vm = { ...linux, engine: "firecracker", kernel: file("vmlinux"), balloon: true } as const;
  const launcherOf = (task: Task) => new Launcher(dataDirOf(task));
  const newAgent = (task: Task, engine = new Firecracker(dataDirOf(task))) => new MachineRuntime(launcherOf(task), engine);
  let service: Task;
  let runtime: MachineRuntime;
  const engineFolder = () =>
    join(launcherOf(service).runFolder(service), canJail ? "jail/firecracker-v1-x86_64/machine/root" : "");

  beforeAll(async () => {
    const command = ["sh", "-c", "trap 'exit 4' TERM; echo hello >/tmp/index.html; httpd -h /tmp; echo ready; sleep 600 & wait"];
    const resources = { cpuMillis: 3000, memoryBytes: 192 * MiB, diskBytes: 0 };
    const ports = [{ name: "http", protocol: "http", to: 80 }] as const;
    service = guest({ vm, command, resources, ports, image: file("disk.raw") }, { ports: { http: await freePort() } });
    const fake = [process.execPath, join(import.meta.dirname, "testing/fake-firecracker.ts")].map(quoted).join(" ");
    const install = (name: string, line: string) =>
      writeFileSync(join(dataDirOf(service), name), `#!/bin/sh\nexec ${line} "$@"`, { mode: 0o755 });
    // As Firecracker's releases name it.
    install("firecracker-v1-x86_64", fake);
    symlinkSync("firecracker-v1-x86_64", join(dataDirOf(service), "firecracker"));
    const shown = `${join(import.meta.dirname, "../../../../../../..")}:${dirname(process.execPath)}`;
    if (canJail) install("jailer", ["sh", join(import.meta.dirname, "testing/fake-jailer.sh"), shown].map(quoted).join(" "));
    vi.stubEnv("PATH", `${dataDirOf(service)}:${process.env["PATH"]}`);
    // The fake opens no tap, so any name will do.
    const engine = new Firecracker(dataDirOf(service));
    engine.plan = (task, runFolder) => Firecracker.prototype.plan.call(engine, task, runFolder, "tap0");
    await boot(newAgent(service, engine), service, { ...noInputs, userData: vsockBridge });
    runtime = newAgent(service);
    await vi.waitFor(() => expect(logOf(service)).toContain("ready"), bootTimeout);
    await vi.waitFor(() => run(runtime, service, "true"), bootTimeout);
  });

  it("forwards a port through vsock", async () => {
    expect(await (await fetch(`http://127.0.0.1:${service.ports["http"]}/`)).text()).toBe("hello\n");
    const halfClosed = connect(service.ports["http"]!, "127.0.0.1").end("GET / HTTP/1.0\r\n\r\n");
    expect(await text(halfClosed)).toMatch(/hello\n$/);
    expect(logOf(service)).toContain(seedLine);
  });

  it.skipIf(!canJail)("runs in a jail as a user of its own, and can write its disk but not its kernel", async () => {
    const pid = readFileSync(join(engineFolder(), "firecracker-v1-x86_64.pid"), "utf8").trim();
    expect(readFileSync(`/proc/${pid}/status`, "utf8")).toMatch(/^Uid:(?:\s214\d{7}){4}$/m);
    expect(readFileSync(`/proc/${pid}/mounts`, "utf8")).toMatch(/ \/kernel \w+ ro,/);
    expect(readdirSync(`/proc/${pid}/root`)).not.toContain("sys");
    await run(runtime, service, "echo jailed$((1 + 1)) >/note; sync");
    expect(readFileSync(join(service.folder, "root.disk")).includes("jailed2")).toBe(true);
    expect(logOf(service)).not.toContain("without its jailer");
  });

  execCases(() => [runtime, service]);

  it("gives no shell without the key", async () => {
    const answer = await run(runtime, service, "socat -t 30 - VSOCK-CONNECT:1:65536", "wrong\necho inside\n");
    expect(answer.output).toBe("");
  });

  it("stops by Ctrl-Alt-Del with the command's exit code, and no request was refused", async () => {
    await runtime.stop(service, 100_000);
    expect(await exitOf(runtime, service)).toEqual({ code: 4, signal: null, oom: false });
    const requests = readFileSync(join(engineFolder(), "requests"), "utf8");
    const paths = "machine-config boot-source drives/disk0 drives/disk1 network-interfaces/tenant balloon vsock actions".split(
      " ",
    );
    expect([...new Set(requests.trim().split("\n"))]).toEqual(["GET / ok", ...paths.map((path) => `PUT /${path} ok`)]);
  });

  it("starts again in the same run folder", async () => {
    await runtime.start(service, noInputs);
    await runtime.stop(service, 0);
  });

  it("says that it has no jailer, passes a refusal on, and leaves nothing running", async () => {
    rmSync(join(dataDirOf(service), "jailer"), { force: true });
    const task = guest({ vm, resources: { cpuMillis: 64_000, memoryBytes: MiB, diskBytes: 0 } });
    await expect(boot(newAgent(task), task)).rejects.toThrow(/refused PUT \/machine-config.*vcpu_count/);
    expect((await newAgent(task).observe(task)).state).toBe("exited");
    expect(logOf(task)).toContain("Firecracker runs without its jailer: jailer is not installed");
  });

  it("starts over when an agent died before the guest booted", async () => {
    const task = guest({ vm });
    const dying = new Firecracker(dataDirOf(task));
    const died = Promise.withResolvers<void>();
    dying.ping = () => new Promise(() => died.resolve());
    void boot(newAgent(task, dying), task);
    await died.promise;
    const next = newAgent(task);
    expect(await next.observe(task)).toEqual({ state: "absent" });
    await next.start(task, noInputs);
    expect((await next.observe(task)).state).toBe("running");
    await next.remove(task);
  });

  it("is lacking without KVM, or without its program", async () => {
    writeFileSync(join(dataDirOf(service), "kvm-probe"), `${bootId()} false`);
    expect(await runtime.probe()).toMatch(/needs KVM/);
    const path = process.env["PATH"];
    onTestFinished(() => void vi.stubEnv("PATH", path));
    vi.stubEnv("PATH", service.folder);
    expect(await runtime.probe()).toBe("firecracker is not installed");
  });
});
