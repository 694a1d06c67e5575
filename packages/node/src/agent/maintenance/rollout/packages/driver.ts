/** The driver `packages`: pinned versions of packages on a Debian or Ubuntu host that Aether did not install. It has no way back. */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { SystemName } from "@aether/core/internal/maintenance/rollout/protocol";
import { readIfThere, writePrivateFile } from "@aether/system/internal/durable-file";
import type { Call, Change, DriverHost, Observed, OrderFor, StageFacts, SystemDriver, TrialTraces } from "../driver.ts";
import { requireSigned } from "../require-signed.ts";
import { Apt, causeIn, type InstalledPackage, type Outcome } from "./apt.ts";
import { installWords, isTakenUpAtBoot, planChange, repairWords } from "./plan.ts";

type Order = OrderFor<"packages">;
type Pins = Order["system"];

/** The content of pins.json. A pin is the version that a package must have. */
interface State {
  /** The pins that were confirmed last, or that a trial has begun to install since. */
  readonly pins: Pins | null;
  readonly phase: "installing" | "installed" | "confirmed";
  /** The packages that Aether has put on hold with apt-mark. It releases no others. */
  readonly holds: readonly string[];
  /** The id of the boot in which something was installed that takes effect only after a reboot. */
  readonly rebootIn: string | null;
}

const untouched: State = { pins: null, phase: "confirmed", holds: [], rebootIn: null };
const noWayBack =
  "the driver packages cannot roll back, so the host keeps what was installed; repair the host, or pin the former versions and allow older ones";

export const openDriver = async (host: DriverHost): Promise<SystemDriver<"packages">> =>
  new PackagesDriver(host, await Apt.open(host));

class PackagesDriver implements SystemDriver<"packages"> {
  readonly noWayBack = noWayBack;
  readonly #host: DriverHost;
  readonly #apt: Apt;

  constructor(host: DriverHost, apt: Apt) {
    this.#host = host;
    this.#apt = apt;
  }

  /** A host whose pins no longer hold runs another system than the confirmed one, so the next rollout mends it. */
  async observe(): Promise<Observed> {
    if (!existsSync(join(this.#host.root, "var/lib/dpkg/status")))
      throw new Error("the driver packages needs Debian or Ubuntu, and this host has no /var/lib/dpkg");
    const { pins, phase, rebootIn } = await this.#read();
    const other = {
      id: "installed",
      label: pins === null ? "packages that no rollout has pinned" : "other packages than were confirmed",
    };
    if (pins === null) return { running: other, confirmed: other, previous: null, drift: [] };
    const differences = findDifferences(pins, await this.#apt.listInstalled());
    const running = phase !== "installing" && differences.length === 0 ? nameOf(pins) : other;
    const pendingReboot =
      phase === "confirmed" && rebootIn === this.#host.boot ? ["what was installed takes effect only with a reboot"] : [];
    return {
      running,
      confirmed: phase === "confirmed" ? running : other,
      previous: null,
      drift: [...differences, ...pendingReboot],
    };
  }

  async check(order: Order, call: Call): Promise<StageFacts> {
    requireSigned(order, call);
    const update = await this.#apt.update(call.signal);
    // A package source that cannot be reached matters only if a pinned version is not found elsewhere, so it is only added to that error.
    const updateFault = /^(?:E: |W: Failed)/m.test(update.output) ? `; apt-get update said: ${causeIn(update)}` : "";
    const { changed, bytes } = await planChange(this.#apt, order).catch((error: Error) => {
      throw new Error(error.message + updateFault);
    });
    const needsReboot =
      order.activation === "reboot" && (changed.some(isTakenUpAtBoot) || this.#awaitsReboot(await this.#read()));
    return { needsReboot, fetchBytes: bytes };
  }

  async stage(order: Order, call: Call): Promise<StageFacts> {
    const facts = await this.check(order, call);
    const download = await this.#apt.download(installWords(order), call.signal);
    if (!download.isOk) throw new Error(`apt cannot download the packages: ${causeIn(download)}`);
    return facts;
  }

  async activate(order: Order, call: Call): Promise<Change> {
    const apt = this.#apt;
    const untilMs = performance.now() + order.confirmWithinMs;
    const names = Object.keys(order.system.packages);
    const unfinished = [...(await apt.listInstalled())].filter(([, { state }]) => state !== "installed").map(([name]) => name);
    if (unfinished.some(isTakenUpAtBoot)) await this.#save({ rebootIn: this.#host.boot });
    // This also waits for the apt of an earlier agent. It fails on a package that is half unpacked, which is repaired below.
    await apt.configurePending(call, untilMs);
    const { changed, unpacked } = await planChange(apt, order);
    const installed = await apt.listInstalled();
    const { holds } = await this.#read();
    // A package that somebody else had put on hold does not become Aether's to release.
    const ownHolds = names.filter((name) => holds.includes(name) || installed.get(name)?.isHeld !== true);
    const reboot = changed.some(isTakenUpAtBoot) && { rebootIn: this.#host.boot };
    // Save the old and the new holds before any is changed, so that a run which is cut short forgets none.
    await this.#save({ pins: order.system, phase: "installing", holds: [...new Set([...holds, ...ownHolds])], ...reboot });
    const dropped = holds.filter((name) => !names.includes(name) && installed.has(name));
    await this.#requireSuccess("release the former pins", await apt.mark("unhold", dropped, call, untilMs));
    const repair = repairWords(order, installed, unpacked);
    if (repair !== null) await this.#requireSuccess("repair the packages", await apt.install(repair, call, untilMs));
    await this.#requireSuccess("install the packages", await apt.install(installWords(order), call, untilMs), true);
    // Without holds the host's unattended upgrades would move the pins.
    await this.#requireSuccess("hold the packages", await apt.mark("hold", names, call, untilMs));
    const [difference] = findDifferences(order.system, await apt.listInstalled());
    if (difference !== undefined) throw new Error(`apt has ended, but ${difference}`);
    const state = await this.#save({ phase: "installed", holds: ownHolds });
    return order.activation === "reboot" && this.#awaitsReboot(state) ? "needs-reboot" : "switched";
  }

  async confirm(): Promise<void> {
    await this.#save({ phase: "confirmed" });
    await this.#apt.dropDownloads();
  }

  revert = (): Promise<Change> => Promise.reject(new Error(noWayBack));

  async inspectTrial(): Promise<TrialTraces> {
    const text = await readIfThere(join(this.#host.folder, "apt.log"));
    return { started: null, evidence: text === null ? [] : [{ title: "apt", text }] };
  }

  /** Ubuntu's packages ask for a reboot by this file, and on Debian some do. */
  #awaitsReboot({ rebootIn }: State): boolean {
    return rebootIn === this.#host.boot || existsSync(join(this.#host.root, "run/reboot-required"));
  }

  /** Throws unless the command has succeeded. The output of a failure, or any output with `keepsOutput`, is saved as the trial's evidence. */
  async #requireSuccess(what: string, outcome: Outcome, keepsOutput = false): Promise<void> {
    if (keepsOutput || !outcome.isOk) await writeFile(join(this.#host.folder, "apt.log"), outcome.output).catch(() => undefined);
    if (!outcome.isOk) throw new Error(`apt cannot ${what}: ${causeIn(outcome)}`);
  }

  async #read(): Promise<State> {
    const text = await readIfThere(join(this.#host.folder, "pins.json"));
    return text === null ? untouched : (JSON.parse(text) as State);
  }

  async #save(changes: Partial<State>): Promise<State> {
    const state = { ...(await this.#read()), ...changes };
    await writePrivateFile(join(this.#host.folder, "pins.json"), JSON.stringify(state));
    return state;
  }
}

function findDifferences({ packages }: Pins, installed: ReadonlyMap<string, InstalledPackage>): readonly string[] {
  return Object.entries(packages).flatMap(([name, pinned]) => {
    const found = installed.get(name);
    if (found === undefined) return [`${name} is not installed, and pinned at ${pinned}`];
    if (found.version !== pinned) return [`${name} is at ${found.version}, and pinned at ${pinned}`];
    // Triggers wait for moments during any other run of dpkg.
    if (found.state !== "installed" && !found.state.startsWith("triggers-")) return [`${name} is ${found.state}`];
    return found.isHeld ? [] : [`${name} is not held`];
  });
}

function nameOf({ id, packages }: Pins): SystemName {
  const pins = Object.entries(packages).map(([name, version]) => `${name}=${version}`);
  return { id, label: pins.length > 2 ? `${pins[0]} and ${pins.length - 1} more` : pins.join(", ") };
}
