/**
 * The driver `nixos` (docs/internals/maintenance.md). A trial is `switch-to-configuration test`, or one boot. Only the
 * confirmation changes the system profile and the boot loader.
 * The file generations.json maps systems' ids to store paths, in four roles: `staged` for the trial, `current` and `previous` as confirmed,
 * and `leaving`, which is the old system while a confirmation is under way. A kept system is the current or the previous one.
 */
import { existsSync } from "node:fs";
import { realpath, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isKeptSystem } from "@aether/core/internal/maintenance/rollout/signed-system";
import { readIfThere } from "@aether/system/internal/durable-file";
import { keepPanicLog } from "../console.ts";
import type { Call, Change, Command, DriverHost, Observed, OrderFor, StageFacts, SystemDriver, TrialTraces } from "../driver.ts";
import { requireSigned } from "../require-signed.ts";
import { fetchSystem, installableOf } from "./fetch.ts";
import { findConfirmed, identify, keyOf, profileOf, readGenerations, saveGenerations, type Generation } from "./generations.ts";
import { causeIn, commandOf, programOf, runShort } from "./programs.ts";
import {
  armTrialBoot,
  findBootFolder,
  readBootSpec,
  removeBackstop,
  removeTrialBoot,
  requireBootSpec,
  trialMsMax,
} from "./trial-entry.ts";
import { requireKillMode, requireSoftdog, requireSwitchable } from "./way-back.ts";

type Order = OrderFor<"nixos">;

/** switch-to-configuration ends with this when it has switched and any unit has failed, also long before. The health gate knows which. */
const unitsFailedCode = 4;
const confirmMs = 600_000;

export const openDriver = (host: DriverHost): SystemDriver<"nixos"> => new NixosDriver(host);

class NixosDriver implements SystemDriver<"nixos"> {
  readonly #host: DriverHost;
  readonly #logFile: string;
  readonly #consoleFile: string;

  constructor(host: DriverHost) {
    this.#host = host;
    this.#logFile = join(host.folder, "switch.log");
    this.#consoleFile = join(host.folder, "console");
  }

  async observe(): Promise<Observed> {
    const { root } = this.#host;
    if (!existsSync(join(root, "etc/NIXOS"))) throw new Error("the driver nixos needs NixOS, and this host has no /etc/NIXOS");
    const generations = await readGenerations(this.#host);
    const { staged, current, previous, leaving } = generations;
    const confirmed = await findConfirmed(this.#host, generations);
    const running = identify(await this.#runningPath(), [confirmed, staged, current, previous]);
    const drift: string[] = [];
    if (current !== null && leaving === null && current.path !== confirmed.path)
      drift.push(`the system profile was set by hand to ${confirmed.path}`);
    const [booted, next] = await Promise.all([join(root, "run/booted-system"), confirmed.path].map(readKernel));
    if (running === confirmed && booted !== next) drift.push("its kernel or initrd takes effect only with a reboot");
    const nameOf = ({ id, path }: Generation) => ({ id, label: path });
    return { running: nameOf(running), confirmed: nameOf(confirmed), previous: previous && nameOf(previous), drift };
  }

  async check(order: Order, call: Call): Promise<StageFacts> {
    const { system, activation, rollback, confirmWithinMs } = order;
    // `installableOf` is called only because it throws for a system that cannot be fetched, or that could differ between nodes.
    if ((await this.#kept(system.id)) === undefined) installableOf(system);
    requireSigned(order, call, (await this.#confirmed()).signedAt);
    await (activation === "reboot" ? findBootFolder(this.#host) : requireKillMode(this.#host));
    if (activation === "reboot" && rollback && confirmWithinMs > trialMsMax)
      throw new Error("the watchdog of a trial boot waits 18h at most; lower confirm_within");
    return { needsReboot: activation === "reboot" };
  }

  async stage(order: Order, call: Call): Promise<StageFacts> {
    const { system, activation } = order;
    const confirmed = await this.#confirmed();
    const signedAt = requireSigned(order, call, confirmed.signedAt);
    const kept = isKeptSystem(system) ? await this.#kept(system.id) : undefined;
    const staged = kept ?? { id: system.id, path: await fetchSystem(this.#host, system, call), signedAt };
    // A commit that changes only other hosts gives the path that runs. It takes the new id, and needs no trial.
    if (staged.path === confirmed.path && staged.path === (await this.#runningPath())) {
      await saveGenerations(this.#host, { current: staged, staged: null, leaving: null });
      return { needsReboot: false };
    }
    if (!order.allowOlder) await requireNotOlder(staged.path, confirmed.path);
    const spec = activation === "reboot" ? await requireBootSpec(staged.path) : null;
    if (spec === null) await requireSwitchable(await this.#runningPath(), staged.path);
    // A switch may stop the agent's unit, which must not kill the workloads and the timer that goes back.
    if (spec === null) await requireKillMode(this.#host, staged.path);
    // A kept system has booted here, and may be from before the first rollout.
    else if (order.rollback && kept === undefined) await requireSoftdog(spec.initrd);
    await saveGenerations(this.#host, { staged });
    for (const file of [this.#logFile, this.#consoleFile]) await rm(file, { force: true });
    return { needsReboot: activation === "reboot" };
  }

  async activate(order: Order, { signal }: Call): Promise<Change> {
    const { path } = await this.#staged(order);
    if (order.activation === "reboot") {
      // The time of this file tells this trial's kernel panic from earlier ones.
      await writeFile(this.#consoleFile, "", { flush: true });
      return armTrialBoot(this.#host, path, order).then(() => "needs-reboot");
    }
    await this.#switch(path, "test", signal, this.#logFile);
    return "switched";
  }

  /** The old system's own program, because the new one's may be what is broken. */
  async wayBack({ activation }: Order): Promise<Command> {
    if (activation === "reboot") return commandOf(this.#host, programOf(this.#host, "systemctl"), "reboot");
    return this.#switchCommand((await this.#confirmed()).path, "test");
  }

  async confirm(order: Order): Promise<void> {
    const { staged: waiting, current } = await readGenerations(this.#host);
    if (waiting === null && current?.id === order.system.id) return;
    const staged = await this.#staged(order);
    const leaving = await this.#confirmed();
    // The backstop is the timer and the watchdog that would reboot an unconfirmed trial.
    await removeBackstop(this.#host);
    // The trial's entry goes before the new default is installed, so that the boot partition need not hold the kernel twice.
    if (order.activation === "reboot") await removeTrialBoot(this.#host);
    await saveGenerations(this.#host, { leaving });
    await this.#makeDefault(staged.path, AbortSignal.timeout(confirmMs), this.#logFile);
    await saveGenerations(this.#host, {
      current: staged,
      staged: null,
      leaving: null,
      ...(leaving.path !== staged.path && { previous: leaving }),
    });
  }

  async revert(order: Order, { signal }: Call): Promise<Change> {
    const old = await this.#confirmed();
    if (order.activation === "reboot") await removeTrialBoot(this.#host);
    // A confirmation was cut short, so the profile and the boot loader may already name the new system.
    if ((await readGenerations(this.#host)).leaving !== null) {
      await this.#makeDefault(old.path, signal);
      await saveGenerations(this.#host, { leaving: null });
    }
    if (order.activation === "reboot") {
      if ((await this.#runningPath()) !== old.path) return "needs-reboot";
      await removeBackstop(this.#host);
    } else {
      // Switch even if /run/current-system names the old system: a switch stops units before it moves that link.
      await this.#switch(old.path, "test", signal);
    }
    return "switched";
  }

  async inspectTrial(): Promise<TrialTraces> {
    const text = await readIfThere(this.#logFile);
    const panic = await keepPanicLog(this.#host.root, this.#consoleFile);
    const evidence = [
      { title: "console", text: panic },
      { title: "switch-to-configuration", text: text ?? "" },
    ];
    return { started: panic === "" ? null : true, evidence: evidence.filter((one) => one.text !== "") };
  }

  async #makeDefault(path: string, signal: AbortSignal, logFile?: string): Promise<void> {
    const host = this.#host;
    await runShort(host, "set the system profile", programOf(host, "nix-env"), "--profile", profileOf(host), "--set", path);
    await this.#switch(path, "boot", signal, logFile);
    await runShort(host, "sync the system profile", programOf(host, "sync"), "-f", path);
  }

  /** Detached, because it restarts the agent if the agent's unit has changed. */
  async #switch(path: string, action: "test" | "boot", signal: AbortSignal, logFile?: string): Promise<void> {
    const { code, output } = await this.#host.runDetached(
      `nixos-${action}-${keyOf(path)}`,
      this.#switchCommand(path, action),
      signal,
    );
    if (logFile !== undefined) await writeFile(logFile, output).catch(() => undefined);
    if (code === 0 || (code === unitsFailedCode && action === "test")) return;
    throw new Error(
      `switch-to-configuration ${action} ${code === null ? "was killed" : `ended with ${code}`}: ${causeIn(output)}`,
    );
  }

  #switchCommand = (path: string, action: string): Command =>
    commandOf(this.#host, join(path, "bin/switch-to-configuration"), action);
  #runningPath = (): Promise<string> => realpath(join(this.#host.root, "run/current-system"));
  #confirmed = async (): Promise<Generation> => findConfirmed(this.#host, await readGenerations(this.#host));

  async #kept(id: string): Promise<Generation | undefined> {
    const { previous, current } = await readGenerations(this.#host);
    return [previous, current].find((one) => one?.id === id) ?? undefined;
  }

  async #staged({ system }: Order): Promise<Generation> {
    const { staged } = await readGenerations(this.#host);
    if (staged?.id !== system.id) throw new Error("the system is not staged; start the rollout again");
    return staged;
  }
}

/**
 * Refuses a system that is older than the running one, by the release and the date of nixpkgs with which `nixos-version` begins:
 * 24.05.20240612.cc54fb4. Unlike the time in a signature, this also works in a cluster without signers.
 */
async function requireNotOlder(system: string, running: string): Promise<void> {
  const read = async (path: string) => /^(\d\d\.\d\d)\.(\d{8})\./.exec((await readIfThere(join(path, "nixos-version"))) ?? "");
  const next = await read(system);
  const now = await read(running);
  if (next !== null && now !== null && next[0] < now[0])
    throw new Error(
      `NixOS ${next[1]} of ${next[2]} is older than what runs (${now[1]} of ${now[2]}); if that is meant, say --allow-older`,
    );
}

async function readKernel(system: string): Promise<string> {
  const spec = await readBootSpec(system);
  return `${spec?.kernel} ${spec?.initrd}`;
}
