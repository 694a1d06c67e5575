/**
 * The instances of the `hosts` provider: each is an installation of Aether on one of the user's own hosts, made over ssh. This computer
 * keeps a record of each. The host keeps a copy, its *claim*, which marks it as taken. Every method rejects with a CloudFailure.
 */
import { randomBytes } from "node:crypto";
import { value as reveal } from "effect/Redacted";
import type { Host, HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { installTimeoutMs } from "@aether/core/internal/config/package-script";
import { readParts } from "@aether/system/internal/read-parts";
import { plainLines, type Environment } from "@aether/system/internal/start-program";
import { adoptionFault } from "../contract/adoption.ts";
import { bookKeys, bookKeysIn, specDigest, withoutBook } from "../contract/derivation.ts";
import { CloudFailure } from "../contract/failure.ts";
import { applyLabels, carries, clusterLabels, labelFault, labelKeys, patchFault } from "../contract/labels.ts";
import type { Instance, InstanceId, InstanceSpec, InstanceState, LabelPatch, Labels, PowerAction } from "../contract/provider.ts";
import { asAnswer, fault } from "./failure.ts";
import { changeInstallations, nodeOf, parseClaim, readInstallations, type Installation } from "./installations.ts";
import type { Logins } from "./logins.ts";
import { dialFromHere } from "./port-checks.ts";
import { isOn, setHostPower } from "./power.ts";
import {
  asOwner,
  claimFile,
  claimScript,
  dropInsScript,
  prepareHostScript,
  relabelScript,
  removeScript,
  startMemberAgent,
  stateScript,
  stopMemberAgent,
  stopWorkloads,
  unpackScript,
} from "./scripts.ts";
import { parseStoredVolumes, storedVolumesScript, type StoredVolume } from "./stored-volumes.ts";

export interface HostsOptions {
  readonly settings: HostsSettings;
  /** The path of this computer's record of installations. */
  readonly records: string;
  /** Called after each change of that record, before a host is touched for it. */
  readonly onRecorded?: (() => Promise<void>) | undefined;
  readonly logins: Logins;
  /** For power commands. */
  readonly env: Environment;
  /** The archive of Aether's programs for a host. It is asked for only if the host has none installed yet. */
  readonly bundleOf: (host: Host, machine: string) => Promise<{ readonly path: string; readonly sha256: string }>;
}

type Observed = Pick<Instance, "state" | "rawState" | "facts">;

/** By systemd's ActiveState of the unit. `stateScript` prints "gone" if the host no longer has this installation's claim. */
const states: Readonly<Record<string, InstanceState>> = {
  active: "running",
  deactivating: "stopping",
  inactive: "stopped",
  failed: "failed",
  gone: "failed",
};

export class HostInstances {
  readonly options: HostsOptions;

  constructor(options: HostsOptions) {
    this.options = options;
  }

  /** All installations, including abandoned ones. */
  records(): Promise<readonly Installation[]> {
    return readInstallations(this.options.records);
  }

  hostNamed(name: string): Host {
    const { inventory } = this.options.settings;
    const host = inventory.find((one) => one.name === name);
    if (host !== undefined) return host;
    const message = `there is no such host; there are: ${inventory.map((one) => one.name).join(", ")}`;
    throw fault({ _tag: "NotFound", eventual: false, op: `find ${name}`, message });
  }

  /** `spec.address` is the peer address of the host that is meant, `spec.userData` a script that starts the unit aetherd. */
  async ensure(spec: InstanceSpec): Promise<{ readonly instance: Instance; readonly created: boolean }> {
    const { logins } = this.options;
    const host = this.#hostFor(spec);
    // The login, Node's library and the bundle come first, so that a host is neither recorded nor claimed if one cannot be had.
    const bundle = host.login === null ? undefined : await this.#prepareBundle(host);
    const { record, created } = await this.reserve(spec);
    if (host.login !== null) {
      const op = `install ${spec.name}`;
      await logins.run(host, op, claimScript(record));
      if (bundle !== undefined)
        await logins.run(host, op, asOwner(record.id) + unpackScript(bundle.sha256), readParts(bundle.path));
      await logins.run(
        host,
        op,
        `${asOwner(record.id)}${dropInsScript}${reveal(spec.userData)}\nsystemctl start aetherd.service`,
      );
    }
    return { instance: await this.describe(record), created };
  }

  /** Undefined for a host that has a bundle. */
  async #prepareBundle(host: Host) {
    const { logins, bundleOf } = this.options;
    const machine = (await logins.run(host, "log in", prepareHostScript, undefined, installTimeoutMs)).trim();
    return machine === "" ? undefined : bundleOf(host, machine.split("\n").at(-1) ?? "");
  }

  /** Writes the instance down without touching its host. */
  async reserve(spec: InstanceSpec): Promise<{ readonly record: Installation; readonly created: boolean }> {
    const { name: host } = this.#hostFor(spec);
    const op = `ensure ${spec.name}`;
    const labels = { ...spec.labels, [bookKeys.attempt]: String(spec.key.attempt), [bookKeys.spec]: specDigest(spec) };
    const fresh = { id: `${spec.name}.${randomBytes(8).toString("hex")}`, host, labels, createdAt: Date.now() };
    // A host has one installation at most. So has a node, apart from abandoned ones.
    const isRival = (one: Installation): boolean => one.host === host || (nodeOf(one) === spec.name && one.abandoned !== true);
    const records = await this.#changeRecords((all) => (all.some(isRival) ? all : [...all, fresh]));
    const record = records.find(isRival) ?? fresh;
    // An existing record is accepted only if it is of this very request.
    const conflict = adoptionFault(record.labels, spec, `${nodeOf(record)} on ${record.host}`);
    if (conflict !== null) throw fault({ ...conflict, op });
    return { record, created: record === fresh };
  }

  async get(id: string): Promise<Instance> {
    return this.describe(await this.#recordOf(id));
  }

  async list(selector: Labels): Promise<readonly Instance[]> {
    refuse("list", labelFault(selector));
    const records = (await this.records()).filter(({ abandoned, labels }) => abandoned !== true && carries(labels, selector));
    const instances = await Promise.all(records.map((record) => this.describe(record)));
    return instances.toSorted((a, b) => a.name.localeCompare(b.name, "en"));
  }

  async delete(id: string): Promise<"deleted" | "absent"> {
    const record = (await this.records()).find((one) => one.id === id);
    if (record === undefined) return "absent";
    await this.uninstall(record);
    await this.forget(id);
    return "deleted";
  }

  async uninstall(record: Installation): Promise<void> {
    await this.options.logins.run(this.hostNamed(record.host), `remove ${nodeOf(record)}`, removeScript(record.id));
  }

  /** The data of volumes that {@link uninstall} would erase. */
  async storedVolumes(record: Installation): Promise<readonly StoredVolume[]> {
    const op = `look at the volumes of ${nodeOf(record)}`;
    return parseStoredVolumes(await this.options.logins.run(this.hostNamed(record.host), op, storedVolumesScript(record.id)));
  }

  async forget(id: string): Promise<void> {
    await this.#changeRecords((all) => all.filter((one) => one.id !== id));
  }

  /** Marks the installation as abandoned, so that its node may get another instance. The host stays taken until this one is deleted. */
  abandon(record: Installation): Promise<void> {
    return this.#replace({ ...record, abandoned: true });
  }

  async label(id: string, patch: LabelPatch): Promise<Instance> {
    const [reserved] = bookKeysIn([...Object.keys(patch.set ?? {}), ...(patch.unset ?? [])]);
    refuse(`label ${id}`, reserved === undefined ? patchFault(patch) : `label ${reserved} belongs to the provider`);
    const before = await this.#recordOf(id);
    const record = { ...before, labels: applyLabels(before.labels, patch) };
    await this.options.logins.run(this.hostNamed(record.host), `label ${id}`, relabelScript(record));
    await this.#replace(record);
    return this.describe(record);
  }

  /** Switches the whole machine; Unsupported without its power_command. */
  async power(id: string, action: PowerAction, signal: AbortSignal): Promise<void> {
    const host = this.hostNamed((await this.#recordOf(id)).host);
    if (action !== "start") await setHostPower(host, action === "stop-hard" ? "off" : "soft", this.options, signal);
    if (action !== "start" && action !== "reboot") return;
    await setHostPower(host, "on", this.options, signal);
    if (host.login !== null) await this.service(id, "start");
  }

  /** Starts or stops the daemon and its workloads, not the machine. */
  async service(id: string, verb: "start" | "stop"): Promise<void> {
    const record = await this.#recordOf(id);
    const after = verb === "stop" ? `\n${stopWorkloads}\n${stopMemberAgent}` : `\n${startMemberAgent}`;
    const script = `${asOwner(id)}systemctl reset-failed aetherd.service 2>/dev/null || true\nsystemctl ${verb} aetherd.service${after}`;
    await this.options.logins.run(this.hostNamed(record.host), `${verb} ${nodeOf(record)}`, script);
  }

  /** What the host itself says is installed on it. */
  async claimOn(host: Host): Promise<Installation | null> {
    const claim = parseClaim(await this.options.logins.run(host, "look for Aether", `cat ${claimFile} 2>/dev/null || true`));
    return claim && { ...claim, host: host.name };
  }

  /** The instance's facts are `host` and either `installed` (the lines of /etc/aether/installed) or `silence` (why they could not be read). */
  async describe(record: Installation): Promise<Instance> {
    const host = this.hostNamed(record.host);
    const seen = await this.#observe(record, host);
    return {
      id: record.id as InstanceId,
      name: nodeOf(record),
      address: host.peerAddress,
      labels: withoutBook(record.labels),
      createdAt: record.createdAt,
      ...(host.zone === null ? {} : { zone: host.zone }),
      canStop: host.powerCommand !== null,
      ...seen,
      facts: { host: host.name, ...seen.facts },
    };
  }

  async #observe(record: Installation, host: Host): Promise<Observed> {
    const { logins, env } = this.options;
    if ((await isOn(host, env).catch(asAnswer)) === false)
      return { state: "stopped", rawState: "off", facts: { silence: `${host.name} is off` } };
    const printed = await logins.run(host, `look at ${nodeOf(record)}`, stateScript(record.id)).catch(asAnswer);
    if (printed instanceof CloudFailure) {
      const facts = { silence: `${printed.error.op}: ${printed.message}` };
      // Without a login, the daemon counts as running if its port takes a connection.
      const listens = (await dialFromHere(host.address, null)) === null;
      return listens ? { state: "running", rawState: "listening", facts } : { state: "pending", rawState: "unreachable", facts };
    }
    const [rawState = "", ...installed] = plainLines(printed);
    return { state: states[rawState] ?? "pending", rawState, facts: { installed: installed.join("\n") } };
  }

  #hostFor({ key, name, labels, address }: InstanceSpec): Host {
    const op = `ensure ${name}`;
    const owner = { ...clusterLabels(key.cluster), [labelKeys.node]: name };
    refuse(op, carries(labels, owner) ? labelFault(labels) : `the labels must contain ${JSON.stringify(owner)}`);
    const host = this.options.settings.inventory.find(({ peerAddress }) => peerAddress === address);
    if (host === undefined) throw fault({ _tag: "Invalid", op, message: `no host has the peer address ${address}` });
    return host;
  }

  async #recordOf(id: string): Promise<Installation> {
    const record = (await this.records()).find((one) => one.id === id);
    if (record === undefined)
      throw fault({ _tag: "NotFound", eventual: false, op: `find ${id}`, message: "there is no such instance" });
    return record;
  }

  async #changeRecords(change: Parameters<typeof changeInstallations>[1]): Promise<readonly Installation[]> {
    const records = await changeInstallations(this.options.records, change);
    await this.options.onRecorded?.();
    return records;
  }

  async #replace(record: Installation): Promise<void> {
    await this.#changeRecords((all) => all.map((one) => (one.id === record.id ? record : one)));
  }
}

function refuse(op: string, message: string | null): void {
  if (message !== null) throw fault({ _tag: "Invalid", op, message });
}
