import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ToolError } from "../../workloads/runtime/tool.ts";
import { claimWatchdog, findWatchdog } from "./watchdog.ts";

const hardware = { identity: "iTCO_wdt", nowayout: "0", state: "inactive", timeout: "30" };
const softdog = { ...hardware, identity: "Software Watchdog" };
const server = {
  setting: "auto",
  devices: [hardware],
  flags: "KEEPALIVEPING MAGICCLOSE SETTIMEOUT",
  cpu: "flags\t\t: fpu vme",
  namespace: "pid:[4026531836]",
  detectVirt: 1 as number | null,
  /** The pid of each watchdog's feeder in a system's trial. */
  trial: [] as readonly string[],
};

async function find(changes: Partial<typeof server>, choose = findWatchdog) {
  const { setting, devices, flags, cpu, namespace, detectVirt, trial } = { ...server, ...changes };
  const root = mkdtempSync(join(tmpdir(), "aether-watchdog-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const put = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  };
  put("proc/cpuinfo", cpu);
  put("proc/self/ns/net", "");
  symlinkSync(namespace, join(root, "proc/self/ns/pid"));
  for (const [at, attributes] of devices.entries()) {
    put(`dev/watchdog${at}`, "");
    for (const [name, value] of Object.entries(attributes)) put(`sys/class/watchdog/watchdog${at}/${name}`, value);
  }
  for (const [at, pid] of trial.entries()) put(`run/initramfs/watchdogs/watchdog${at}`, pid);
  const seen = { wasOpened: false, why: "" };
  const run = async (program: string, [option, seconds = "", device = ""]: readonly string[]): Promise<string> => {
    if (program !== "wdctl") return detectVirt === 0 ? "" : Promise.reject(new ToolError(program, detectVirt));
    seen.wasOpened = true;
    if (option !== "--settimeout") return flags;
    if (!flags.includes("SETTIMEOUT")) throw new ToolError("cannot set timeout", 1);
    put(`sys/class/watchdog/${basename(device)}/timeout`, seconds);
    return "";
  };
  const log = { info: () => undefined, warn: (_: string, { why }: Record<string, unknown>) => void (seen.why = String(why)) };
  const watchdog = await choose(setting.replace(/^\//, `${root}/`), log, { root, run });
  return { watchdog, ...seen };
}

it.each([
  ["on a server", {}, 15_000, false],
  ["with a fixed timeout", { flags: "MAGICCLOSE" }, 30_000, false],
  ["beside softdog", { devices: [softdog, hardware] }, 15_000, false],
  ["on an ARM board", { cpu: "Features\t: fp" }, 15_000, false],
  ["on ARM without systemd", { cpu: "Features\t: fp", detectVirt: null }, 15_000, true],
  ["that is softdog", { devices: [softdog] }, 15_000, true],
  ["under a hypervisor", { cpu: "flags\t\t: fpu hypervisor" }, 15_000, true],
  ["under a hypervisor that hides its flag", { detectVirt: 0 }, 15_000, true],
  ["that is named in a container", { setting: "/dev/watchdog0", namespace: "pid:[4026532201]" }, 15_000, true],
])("a watchdog %s", async (_, changes, timeoutMs, virtual) => {
  expect((await find(changes)).watchdog).toMatchObject({ timeoutMs, virtual });
});

it.each([
  [{ setting: "off" }, /^$/, false],
  [{ namespace: "pid:[4026532201]" }, /^$/, false],
  [{ setting: "/dev/watchdog7" }, /ENOENT/, false],
  [{ setting: "/proc/cpuinfo" }, /does not describe it/, false],
  [{ devices: [{ ...hardware, nowayout: "1" }] }, /cannot be disarmed/, false],
  [{ devices: [{ ...hardware, state: "active" }] }, /in use/, false],
  [{ devices: [{ ...softdog, state: "active" }], trial: [""] }, /ends the trial/, false],
  [{ flags: "SETTIMEOUT" }, /no magic close/, true],
  [{ flags: "MAGICCLOSE", devices: [{ ...hardware, timeout: "1" }] }, /timeout is 1 s/, true],
])("there is none with %j", async (changes, why, wasOpened) => {
  expect(await find(changes)).toEqual({ watchdog: null, why: expect.stringMatching(why), wasOpened });
});

it("a trial keeps its hardware watchdog until a singleton needs it", async () => {
  const feeder = spawn("sh", ["-c", "echo ready; read -r line", "/dev/watchdog0"]);
  onTestFinished(() => void feeder.kill());
  // At the event "spawn" the kernel may still be loading the shell, and /proc then shows no command line.
  await once(feeder.stdout, "data");
  const ended = once(feeder, "exit");
  const trial = [String(feeder.pid), ""];
  const watchdog = { timeoutMs: 15_000, virtual: false };
  const armed = [hardware, softdog].map((one) => ({ ...one, state: "active" }));
  expect(await find({ devices: armed, trial })).toMatchObject({ watchdog, wasOpened: false });
  expect(feeder.signalCode).toBeNull();
  expect(await find({ devices: [hardware, softdog], trial }, claimWatchdog)).toMatchObject({ watchdog, wasOpened: true });
  expect(await ended).toEqual([null, "SIGTERM"]);
});
