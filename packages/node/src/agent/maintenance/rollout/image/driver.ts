/**
 * The rollout driver for Aether's own system (docs/internals/maintenance.md).
 * A generation is one build of the system: an image file on the root partition, a writable overlay, and a boot file. The boot file is a
 * unified kernel image (UKI), which the firmware starts from the EFI system partition (ESP). The installed generation has no image and no
 * overlay: it is the root partition itself, as the installer wrote it.
 *
 * Invariant: the firmware's default is a whole, confirmed generation at every moment. Only the rename in `confirm` changes it, and nothing
 * here writes to the files of that generation.
 */
import { existsSync } from "node:fs";
import { chmod, mkdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Subject } from "@aether/core/internal/identity/signature/subject";
import { noSigners, verifyTrust, type Trust } from "@aether/core/internal/identity/signature/trust";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { SystemName } from "@aether/core/internal/maintenance/rollout/protocol";
import { machineFilePath } from "@aether/core/internal/metal/install-protocol/calls";
import { ifMissing, listFolder, readIfThere, writeAtomically } from "@aether/system/internal/durable-file";
import { installedGeneration, trialManagerFile, trialSecondsMax } from "../../../../host/boot/generations.ts";
import { thisHost, unmountLeftovers, type Host } from "../../../../host/boot/host.ts";
import { isOnTrial, stopTrialWatchdogs } from "../../../../host/boot/trial-watchdogs.ts";
import { memberSystemSources } from "../../system-transfer/sources.ts";
import { readSystem, stageSystem, type RemoteSystem } from "../../system-transfer/stage.ts";
import { keepPanicLog, readScreen } from "../console.ts";
import type { Call, Change, DriverHost, Observed, OrderFor, StageFacts, SystemDriver, TrialTraces } from "../driver.ts";
import { accountFiles } from "./accounts.ts";
import { BootFiles, fsckPath, parametersIn } from "./boot-files.ts";
import { findDrift } from "./drift.ts";
import { carriedPaths, carryAccounts, carryIdentity } from "./identity.ts";
import { findInstallation, type Installation } from "./installation.ts";
import { GenerationStore, type GenerationRecord } from "./store.ts";
import { addTrialTimer, removeTrialTimer, timerUnit } from "./trial-timer.ts";

type Order = OrderFor<"image">;

export interface ImagePorts extends Pick<DriverHost, "log"> {
  readonly host: Host;
  readonly readSystem: (digest: string, signal: AbortSignal) => Promise<RemoteSystem>;
  readonly stageSystem: typeof stageSystem;
}

/** Left free for the running system's logs and the overlay, and for FAT's clusters. */
const reserveBytes = { partition: 256 * 2 ** 20, esp: 2 ** 20 };
/** Each step observes several times, and finding drift reads every folder of the system. */
const driftKeptMs = 30_000;
/** Reloads systemd so that it uses its own watchdog setting again. That takes seconds, so it is done only if RuntimeWatchdogSec is set. */
const resumeSystemdWatchdog =
  "! grep -rqs '^ *RuntimeWatchdogSec' /etc/systemd/system.conf* /usr/lib/systemd/system.conf.d || systemctl daemon-reload";

export async function openDriver({ root, access, log }: DriverHost): Promise<SystemDriver<"image">> {
  const sources = memberSystemSources(access);
  const ports: ImagePorts = {
    host: { ...thisHost, root },
    log,
    readSystem: (digest, signal) => readSystem(sources, digest, signal),
    stageSystem,
  };
  const installation = await findInstallation(root);
  await unmountLeftovers(ports.host);
  return new ImageDriver(ports, installation);
}

export class ImageDriver implements SystemDriver<"image"> {
  readonly #ports: ImagePorts;
  readonly #host: Host;
  readonly #installation: Installation;
  readonly #store: GenerationStore;
  readonly #boot: BootFiles;
  readonly #running: string;
  #drift = { lines: [] as readonly string[], until: 0 };

  constructor(ports: ImagePorts, installation: Installation) {
    this.#installation = installation;
    this.#host = ports.host;
    this.#ports = ports;
    this.#store = new GenerationStore(ports.host.root, installation);
    this.#boot = new BootFiles(ports.host, installation.esp, this.#store.path(installedGeneration, "fsck"));
    this.#running = installation.booted.generation;
  }

  async observe(): Promise<Observed> {
    const { confirmed, previous } = await this.#generations();
    return {
      running: await this.#nameOf(this.#running),
      confirmed: await this.#nameOf(confirmed),
      previous: previous === null ? null : await this.#nameOf(previous),
      drift: confirmed === this.#running ? await this.#findDrift() : [],
    };
  }

  async check(order: Order, call: Call): Promise<StageFacts> {
    await this.#admit(order, call);
    return this.#factsOf(order);
  }

  async stage(order: Order, call: Call): Promise<StageFacts> {
    const { target, kept, system } = await this.#admit(order, call);
    const { artifact, id } = order.system;
    if (system === null || artifact === undefined) return { ...this.#factsOf(order), fetchBytes: 0 };
    await this.#keepInstalledBootFile();
    await this.#store.removeOthers([...kept, target]);
    await this.#store.make(target);
    // The record marks a generation as whole, so it is removed first and written last.
    await rm(this.#store.path(target, "record"), { force: true });
    const { fetchedBytes } = await this.#host.withDevice(this.#installation.partition, (device) => {
      const place = (file: "root" | "boot") => ({
        path: this.#store.path(target, file),
        // Without an image file, the running system is the start of the partition.
        reuse: [this.#running === installedGeneration && file === "root" ? device : this.#store.path(this.#running, file)],
      });
      return this.#ports.stageSystem(system, { root: place("root"), boot: place("boot") }, call);
    });
    if (parametersIn(await readFile(this.#store.path(target, "boot")))?.hasTrials !== true)
      throw new Error("the system's boot file cannot start a trial; build it with `aether image system`");
    await this.#borrowFsck(target);
    await this.#store.write(target, { id, label: `${artifact.name}:${artifact.version}`, builtAt: system.manifest.builtAt });
    return { ...this.#factsOf(order), fetchBytes: fetchedBytes };
  }

  async activate(order: Order): Promise<Change> {
    const target = this.#store.generationOf(order.system.id);
    if (target === this.#running) return "switched";
    const { confirmed, previous } = await this.#generations();
    this.#requireConfirmed(confirmed);
    const record = await this.#requireWhole(target);
    // These are the traces of an earlier trial, which `inspectTrial` would take for this one's.
    for (const file of ["started", "console", "screen"] as const) await rm(this.#store.path(target, file), { force: true });
    // From here to `arm`, the target is changed while no boot can start it.
    await this.#boot.disarm();
    await this.#keepInstalledBootFile();
    await this.#prepare(target, target === previous || target === installedGeneration);
    const uki = await readFile(this.#store.path(target, "boot"));
    const trialSeconds = order.rollback ? Math.ceil(order.confirmWithinMs / 1_000) : 0;
    if (target === installedGeneration) await removeTrialTimer(this.#store.partition);
    // Where the initramfs has no watchdog, a systemd unit ends its trial.
    if (trialSeconds > 0 && parametersIn(uki)?.hasTrials === false) await addTrialTimer(this.#store.partition, trialSeconds);
    await this.#store.write(target, { ...record, from: confirmed });
    await this.#host.run(["sync", "-f", this.#store.partition]);
    await this.#boot.arm(uki, { root: this.#installation.booted.root, generation: target, trialSeconds });
    return "needs-reboot";
  }

  async confirm(order: Order): Promise<void> {
    const target = this.#store.generationOf(order.system.id);
    if (target !== this.#running) throw new Error("the system to confirm is not the one that runs");
    const { hasTrials } = this.#installation.booted;
    if ((await this.#boot.defaultGeneration()) !== target) {
      if (!hasTrials) await removeTrialTimer(this.#store.partition);
      await this.#host.run(["sync", "-f", this.#store.partition]);
      await this.#boot.commit(target, (await stat(this.#store.path(target, "boot"))).size);
    }
    if (!hasTrials) await this.#tidy(() => this.#host.run(["systemctl", "stop", timerUnit]));
    if (isOnTrial(this.#host.root)) {
      await stopTrialWatchdogs(this.#host.root);
      // As after any other boot, softdog is there only if the system asks for it.
      await this.#tidy(() => this.#host.run(["sh", "-c", "modprobe -r softdog && /lib/systemd/systemd-modules-load"]));
      await this.#tidy(async () => {
        await rm(join(this.#host.root, trialManagerFile), { force: true });
        await this.#host.run(["sh", "-c", resumeSystemdWatchdog]);
      });
    }
    await this.#tidy(async () => this.#store.removeOthers((await this.#generations()).kept));
  }

  async revert(): Promise<Change> {
    // In the trial its file may stay: BootNext is used up, so any reboot is the way back.
    if ((await this.#boot.defaultGeneration()) !== this.#running) return "needs-reboot";
    await this.#boot.disarm();
    return "switched";
  }

  async inspectTrial(order: Order): Promise<TrialTraces> {
    const target = this.#store.generationOf(order.system.id);
    const uki = await readFile(this.#store.path(target, "boot")).catch(ifMissing(null));
    if (uki === null || parametersIn(uki)?.hasTrials !== true) return { started: null, evidence: [] };
    const boot = (await readIfThere(this.#store.path(target, "started")))?.trim();
    const kernel = await keepPanicLog(this.#host.root, this.#store.path(target, "console"), this.#store.path(target, "record"));
    const screen = await readScreen(this.#store.path(target, "screen"));
    const text = screen === "" ? kernel : `${kernel}--- the screen ---\n${screen}\n`;
    return {
      started: boot !== undefined || text !== "",
      ...(boot && { boot }),
      evidence: text === "" ? [] : [{ title: "console", text }],
    };
  }

  /**
   * Rejects if the machine cannot take the system. Returns the target's generation, the generations to keep, and the system to fetch, which
   * is null if nothing must be staged.
   */
  async #admit(order: Order, { signal, trust }: Call) {
    const { confirmed, kept } = await this.#generations();
    const target = this.#store.generationOf(order.system.id);
    if (target === this.#running) return { target, kept, system: null };
    this.#requireConfirmed(confirmed);
    if (order.rollback && order.confirmWithinMs > trialSecondsMax * 1_000)
      throw new Error("the watchdog of an image's trial waits 18h at most; lower confirm_within");
    if ((await listFolder(join(this.#host.root, "sys/firmware/efi/efivars"))).length === 0)
      throw new Error("the firmware's variables are not available, so no trial boot can be chosen");
    await carriedPaths(this.#host.root);
    const isKept = kept.includes(target) || target === installedGeneration;
    if (isKept || order.system.artifact === undefined) {
      // It has run here, so it needs no signature. Only a rollback names no artifact.
      const { id: digest, builtAt: version } = await this.#requireWhole(target);
      if (order.system.artifact !== undefined)
        await this.#requireTrust(order, noSigners, { namespace: "aether-system", digest, ...(version && { version }) });
      await this.#requireRoom("esp", (await stat(this.#store.path(target, "boot"))).size, kept);
      return { target, kept, system: null };
    }
    const system = await this.#ports.readSystem(order.system.id, signal);
    const signed = { digest: order.system.id, version: system.manifest.builtAt, manifest: system.manifestDigest };
    await this.#requireTrust(order, trust?.() ?? noSigners, { namespace: "aether-system", ...signed });
    const { trial, bootBytes, rootBytes } = system.manifest;
    if (!trial) throw new Error("the system cannot start a trial; build it with `aether image system`");
    await this.#requireRoom("esp", bootBytes, kept);
    // Twice the UKI, for the copy of the installed one.
    await this.#requireRoom("partition", rootBytes + 2 * bootBytes, kept);
    return { target, kept, system };
  }

  /** Returns one line for each local change of the running system. */
  async #findDrift(): Promise<readonly string[]> {
    if (performance.now() < this.#drift.until) return this.#drift.lines;
    const isInstalled = this.#running === installedGeneration;
    const lines = await findDrift(this.#host, {
      folder: this.#store.writable(this.#running),
      since: isInstalled ? join(this.#host.root, machineFilePath) : this.#store.path(this.#running, "prepared"),
      carried: await carriedPaths(this.#host.root),
    });
    this.#drift = { lines, until: performance.now() + driftKeptMs };
    return lines;
  }

  async #requireTrust({ allowOlder }: Order, trust: Trust, subject: Subject): Promise<void> {
    const running = (await this.#store.read(this.#running))?.builtAt;
    const why = verifyTrust({ trust, subject, running, allowOlder, now: Date.now() });
    if (why !== null) throw new Error(why);
  }

  #requireConfirmed(confirmed: string): void {
    if (confirmed !== this.#running)
      throw new Error("the running system is an unconfirmed trial; reboot the node, which brings back the confirmed one");
  }

  async #requireRoom(where: keyof typeof reserveBytes, bytes: number, kept: readonly string[]): Promise<void> {
    const free = await (where === "esp" ? this.#boot.freeBytes() : this.#store.roomBeside(kept));
    const needed = bytes + reserveBytes[where];
    if (needed <= free) return;
    const name = where === "esp" ? "EFI system partition" : "root partition";
    const hint = where === "esp" ? "reinstall the machine with a larger `layout.esp`" : "free some, for example in /var";
    throw new Error(`the system needs ${bytesText(needed)} on the ${name}, which has ${bytesText(free)} free; ${hint}`);
  }

  /** A generation that ran before keeps its local changes. Any other starts from its image, whatever a failed trial has written. */
  async #prepare(target: string, hasRun: boolean): Promise<void> {
    const { root } = this.#host;
    const writable = this.#store.writable(target);
    if (hasRun) await carryAccounts(root, join(writable, "etc"), writable);
    else {
      for (const file of ["prepared", "upper", "work"] as const)
        await rm(this.#store.path(target, file), { recursive: true, force: true });
      const work = this.#store.path(target, "work");
      for (const folder of [writable, work]) await mkdir(folder);
      await chmod(writable, 0o755);
      // debugfs reads the image without mounting it. It exits with 0 whatever it finds.
      const commands = accountFiles.map((name) => `dump /etc/${name} "${join(work, name)}"\n`).join("");
      await this.#host.run(["debugfs", "-f", "-", this.#store.path(target, "root")], commands);
      if (((await readIfThere(join(work, "passwd"))) ?? "") === "") throw new Error("the system's image has no /etc/passwd");
      await writeFile(this.#store.path(target, "numbers"), await carryAccounts(root, work, writable));
      for (const name of accountFiles) await rm(join(work, name), { force: true });
    }
    await carryIdentity(root, this.#store.writable(this.#running), writable);
  }

  /** Saves the installed system's boot file, for a rollback. The ESP has the only copy, and the first commit replaces it. */
  async #keepInstalledBootFile(): Promise<void> {
    const path = this.#store.path(installedGeneration, "boot");
    if (this.#running !== installedGeneration || existsSync(path)) return;
    await this.#store.make(installedGeneration);
    await writeAtomically(path, await this.#boot.readDefault(), { flush: true });
  }

  /** Copies fsck.fat, which repairs the ESP, out of the new image. The installed system may have none. */
  async #borrowFsck(target: string): Promise<void> {
    if (this.#running !== installedGeneration || existsSync(join(this.#host.root, fsckPath))) return;
    const dump = `dump -p ${fsckPath} "${this.#store.path(installedGeneration, "fsck")}"\n`;
    await this.#host.run(["debugfs", "-f", "-", this.#store.path(target, "root")], dump);
  }

  /** `previous` is the generation that ran before the confirmed one, if it is still there. `kept` lists those that must not be deleted. */
  async #generations(): Promise<{ confirmed: string; previous: string | null; kept: readonly string[] }> {
    const confirmed = await this.#boot.defaultGeneration();
    const from = (await this.#store.read(confirmed))?.from;
    const previous = from !== undefined && (await this.#store.read(from)) !== null ? from : null;
    return { confirmed, previous, kept: [...new Set([this.#running, confirmed, previous ?? confirmed])] };
  }

  async #requireWhole(generation: string): Promise<GenerationRecord> {
    const record = await this.#store.read(generation);
    if (record !== null && existsSync(this.#store.path(generation, "boot"))) return record;
    throw new Error("the machine does not have this system; name its artifact in the host deployment");
  }

  async #nameOf(generation: string): Promise<SystemName> {
    const record = await this.#store.read(generation);
    if (record === null) throw new Error(`${this.#store.path(generation, "record")} is missing; reinstall the machine`);
    return { id: record.id, label: record.label };
  }

  #factsOf({ system }: Order): StageFacts {
    const needsReboot = this.#store.generationOf(system.id) !== this.#running;
    return { needsReboot, ...(system.artifact && { totalBytes: system.artifact.size }) };
  }

  /** Runs a clean-up and only logs its failure: after the commit, a fault must not make the confirmation fail. */
  async #tidy(work: () => Promise<unknown>): Promise<void> {
    await work().catch((error: unknown) => this.#ports.log.warn("image-untidy", { why: errorText(error) }));
  }
}
