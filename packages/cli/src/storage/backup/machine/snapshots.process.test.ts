/** A machine's snapshots (docs/guides/storage/volume-backups.md#take-a-snapshot) on a real cluster, as the guest sees it. */
import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runPath } from "@aether/node/internal/agent/workloads/runtime/launcher";
import { whileHeld } from "@aether/node/internal/agent/workloads/runtime/vm/hold";
import { askGuestAgent, askMonitor } from "@aether/node/internal/agent/workloads/runtime/vm/qmp";
import { buildImage, canRunGuests, has, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { openTpmState } from "@aether/node/internal/agent/workloads/runtime/vm/testing/tpm-state";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Operator } from "../../../testing/operator.ts";

const soon = { timeout: 180_000, interval: 200 };
const key = randomBytes(32).toString("hex");

/** TPM2_ReadClock. Byte 29 of its answer is the lowest of resetCount, which counts the boots of this TPM. */
const tpmBoots = String.raw`(exec 3<>/dev/tpm0; printf '\200\1\0\0\0\12\0\0\1\201' >&3; dd bs=64 count=1 <&3 2>/dev/null | od -An -j29 -N1 -tu1)`;
const identity = `cat /sys/class/dmi/id/product_uuid /sys/class/net/eth0/address; grep instance-id /run/aether/private/seed/meta-data`;

/** The guest's kernel never writes its cache back by itself, so only a freeze or a sync brings data to the disks. */
const workloadFile = (memory: string): string => `name = "pc"
kernel = "${imageFiles["vmlinuz"]}"
initrd = "${imageFiles["initrd"]}"
image = "${imageFiles["disk.raw"]}"
memory = "${memory}"
tpm = true
tpm_key = "\${secrets:pc/tpm}"
command = "echo 0 >/proc/sys/vm/dirty_writeback_centisecs; exec httpd -f -h /tmp"
health = { command = ["true"], interval = "2s", timeout = "1m", failures = 1000 }
backup = { max_pause = "5m" }
volumes = [
  { name = "root", path = "/", size = "48MiB", driver = "folder" },
  { name = "data", path = "/data", size = "16MiB", driver = "folder" },
  { name = "more", path = "/more", size = "16MiB", driver = "qcow2" },
]`;

/** A program of the node that waits, while the file `gate` exists, before it works on a path that matches. */
const gated = (program: string, pattern: string): string => `#!/bin/sh
here=$(dirname "$0")
case "$*" in ${pattern}) if [ -e "$here/gate" ]; then : >"$here/reached"; while [ -e "$here/gate" ]; do sleep 0.1; done; exit 1; fi; esac
exec /bin/${program} "$@"`;

describe.skipIf(!canRunGuests || !has("swtpm"))("a machine with three disks and a TPM", { timeout: 600_000 }, () => {
  let [operator, bin] = [] as unknown as [Operator, string];

  async function aether(...words: string[]): Promise<string> {
    const { code, stdout, stderr } = await operator.run(...words);
    expect(code, `${words.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return stdout.trim();
  }
  const inGuest = async (script: string, name = "pc") => (await aether("exec", name, "--", "sh", "-ec", script)).split(/\s+/);
  const write = (word: string) => inGuest(`for disk in / /data /more; do echo ${word} >$disk/note; done`);
  const notes = "cat /note /data/note /more/note";
  const onNode = (pattern: string): string[] => globSync(join(operator.folder, "**", pattern));

  function run(memory: string): Promise<string> {
    writeFileSync(join(operator.folder, "pc.toml"), workloadFile(memory));
    return aether("run", join(operator.folder, "pc.toml"));
  }

  function setKey(value: string) {
    writeFileSync(join(operator.folder, "tpm.key"), value);
    return operator.run("secret", "set", "pc/tpm", `@${join(operator.folder, "tpm.key")}`);
  }

  /** Runs the command, and kills the agent when it has reached a gate. `look` is called before that, and before the next agent starts. */
  async function withCrash(words: string[], look: (isDead: boolean) => Promise<void>): Promise<string> {
    writeFileSync(join(bin, "gate"), "");
    const command = operator.begin(words);
    await expect.poll(() => existsSync(join(bin, "reached")) || command.stderr(), soon).toBe(true);
    await look(false);
    const agent = operator.instances("agent-instances")[0]!.process!;
    signalProcess(agent, "SIGKILL");
    await awaitEnd(agent, 30_000);
    for (const file of ["gate", "reached"]) rmSync(join(bin, file));
    await look(true);
    await aether("cluster", "start");
    const { code, stdout, stderr } = await command.ended;
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }

  async function runFolder(): Promise<string> {
    const { instances } = await operator.json<{ instances: { placement: string }[] }>("workload", "show", "pc");
    return runPath({ folder: onNode(`tasks/${instances[0]?.placement}`)[0] ?? "" });
  }

  async function stateOf(folder: string): Promise<string> {
    const { status } = (await askMonitor(folder, "query-status", AbortSignal.timeout(60_000))) as { status: string };
    if (status !== "running") return status;
    return String(await askGuestAgent(folder, "guest-fsfreeze-status", {}, AbortSignal.timeout(60_000)));
  }

  beforeAll(async () => {
    buildImage();
    operator = new Operator("snapshots", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
    mkdirSync((bin = join(operator.folder, "bin")));
    writeFileSync(join(bin, "cp"), gated("cp", "*/pc.0.data/.*"), { mode: 0o755 });
    writeFileSync(join(bin, "mv"), gated("mv", "*/pc.0.root@restored"), { mode: 0o755 });
    Object.assign(operator.env, { AETHER_VM_NETWORK: "isolated", PATH: `${bin}:${process.env["PATH"]}` });
    operator.runMs = 500_000;
    await aether("cluster", "bootstrap", "--config", operator.file);
    await aether("cluster", "scale", "--agents", "1");
    await setKey(key);
    await run("160MiB");
  }, 900_000);

  afterAll(async () => {
    rmSync(join(bin, "gate"), { force: true });
    await operator?.run("cluster", "destroy", "--yes", "--volumes");
    await operator?.dispose();
  }, 300_000);

  it("is frozen for its snapshot, also when the agent dies in the middle", async () => {
    await write("first");
    const folder = await runFolder();
    const said = await withCrash(["workload", "snapshot", "create", "pc", "--name", "one"], async (isDead) => {
      await expect.poll(() => stateOf(folder), soon).toBe(isDead ? "thawed" : "paused");
    });
    expect(said).toMatch(/^snapshot one of pc\.0 holds 3 volumes \(frozen by the guest agent\); it paused for \d+ ms/);
    expect(await stateOf(folder)).toBe("thawed");
  });

  it("keeps its TPM's state encrypted, also in the snapshot, and the key nowhere in the open", async () => {
    const states = onNode("disk.tpm").map((file) => readFileSync(file));
    expect(states.map((state) => openTpmState(state, key).length > 1_000)).toEqual([true, true]);
    const folders = [operator.home, await runFolder()];
    expect(spawnSync("grep", ["-rlsF", "-D", "skip", key, ...folders], { encoding: "utf8" }).stdout).toBe("");
    expect((await setKey("another".repeat(9))).stderr).toContain("is the tpm_key of a machine");
  });

  it("thaws when the agent hangs, and when the program that holds it is killed", async () => {
    const guest = { runFolder: await runFolder(), cgroups: [] };
    const thawed = async (): Promise<void> => {
      await expect.poll(() => stateOf(guest.runFolder), soon).toBe("thawed");
    };
    await expect(whileHeld(guest, 100, thawed)).rejects.toThrow("raise max_pause");
    const killProgram = async (over: AbortSignal): Promise<void> => {
      process.kill(Number(execFileSync("pgrep", ["-P", `${process.pid}`, "-f", "maxPauseMs"], { encoding: "utf8" })), "SIGKILL");
      await once(over, "abort");
    };
    await expect(whileHeld(guest, 600_000, killProgram)).rejects.toThrow("could not be held");
    expect(await stateOf(guest.runFolder)).toBe("thawed");
  });

  it("goes back to the snapshot with all disks, TPM and definition, through a crash between two disks", async () => {
    await write("second");
    await run("192MiB");
    expect(await inGuest(`${notes}; ${tpmBoots}`)).toEqual(["second", "second", "second", "2"]);
    expect((await operator.run("workload", "restore", "pc", "--snapshot", "one")).stderr).toMatch(
      /snapshot one .* former resources[^]*--yes/,
    );
    await withCrash(["workload", "restore", "pc", "--snapshot", "one", "--yes"], async () => {
      const [data = ""] = onNode("volumes/pc.0.data/disk.raw");
      expect(execFileSync("debugfs", ["-R", "cat /note", data], { encoding: "utf8", stdio: "pipe" })).toBe("first\n");
      expect(await aether("workload", "show", "pc")).toContain("is being restored");
    });
    const facts = `${notes}; ${tpmBoots}; [ $(awk '/MemTotal/ { print $2 }' /proc/meminfo) -lt 140000 ] && echo small`;
    expect(await inGuest(facts)).toEqual(["first", "first", "first", "2", "small"]);
  });

  it("has a clone with its present data, and with its own identity, disks and TPM", async () => {
    await write("third");
    await aether("workload", "clone", "pc", "copy");
    await write("fourth");
    expect(await inGuest(`${notes}; ${tpmBoots}; hostname`, "copy")).toEqual(["third", "third", "third", "1", "copy-0"]);
    const own = await inGuest(identity);
    const other = await inGuest(identity, "copy");
    expect(own.filter((word) => other.includes(word))).toEqual(["instance-id:"]);
    expect((await aether("workload", "snapshot", "list", "pc")).split("\n").slice(1)).toEqual([expect.stringMatching(/^one /)]);
    await aether("workload", "remove", "copy", "--purge", "--volumes", "--yes");
  });

  it("has a clone with its TPM only when asked", async () => {
    await aether("workload", "clone", "pc", "twin", "--snapshot", "one", "--keep-tpm", "--stopped");
    const kept = onNode("pc.0.root@snapshots/one/data/disk.tpm")[0] ?? "";
    const copied = onNode("twin.0.root/disk.tpm")[0] ?? "";
    expect(readFileSync(copied)).toEqual(readFileSync(kept));
    await aether("workload", "snapshot", "remove", "pc", "one", "--yes");
    expect([existsSync(dirname(kept)), await aether("workload", "snapshot", "list", "pc")]).toEqual([
      false,
      "pc has no snapshots",
    ]);
  });

  it("says that a snapshot without a guest agent is crash-consistent, and needs none when it is off", async () => {
    await inGuest("mv /bin/qemu-ga /bin/qemu-ga.off");
    const folder = await runFolder();
    await operator.run("exec", "pc", "--", "sh", "-c", "kill $(pidof qemu-ga)");
    const devices = async () => (await askMonitor(folder, "query-chardev", AbortSignal.timeout(60_000))) as object[];
    await expect.poll(devices, soon).toContainEqual(expect.objectContaining({ label: "qga", "frontend-open": false }));
    expect(await aether("workload", "snapshot", "create", "pc")).toContain("crash-consistent: no guest agent runs in it");
    await aether("workload", "stop", "pc");
    expect(await aether("workload", "snapshot", "create", "pc", "--name", "off")).toContain("the machine was off");
  });

  it("does not start with another key, and its TPM stays as it is", async () => {
    const [file = ""] = onNode("volumes/twin.0.root/disk.tpm");
    const before = readFileSync(file);
    await aether("secret", "remove", "pc/tpm", "--force");
    await setKey("another".repeat(9));
    await aether("workload", "start", "twin", "--detach");
    await expect
      .poll(() => aether("workload", "show", "twin"), { ...soon, interval: 1_000 })
      .toMatch(/tpm_key\s+does\s+not\s+open/);
    expect(readFileSync(file)).toEqual(before);
  });
});
