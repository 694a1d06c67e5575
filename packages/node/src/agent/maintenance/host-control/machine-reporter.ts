/** The agent's side of its machine: it says which system runs on which hardware, and boots the installer when it is told to. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { agentFrameBytesMax } from "@aether/core/internal/cluster/agent-protocol/frames";
import { machineFilePath, type MachineFile } from "@aether/core/internal/metal/install-protocol/calls";
import type { MachineInventory } from "@aether/core/internal/metal/hardware/inventory";
import type { MachineReport } from "@aether/core/internal/metal/install-protocol/installed";
import { machinesInView } from "@aether/core/internal/metal/machine/view-key";
import type { Orders } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { HostControl } from "./host-control.ts";
import type { HostControlOptions } from "./with-host-control.ts";

/** Read-only access to the host's files and hardware. */
export interface HostReader {
  readonly root: string;
  readonly inspect: (root: string) => Promise<MachineInventory>;
}

/** The last order that was obeyed, and by which boot. */
interface Obeyed {
  readonly order: string;
  readonly boot: string | null;
}

const obeyedFile = "installer-order.json";
/** The rest of the frame is for its stamp, the system and a fault. */
const inventoryBytesMax = agentFrameBytesMax - 8_192;

export class MachineReporter {
  readonly #options: HostControlOptions;
  readonly #control: HostControl;
  readonly #reader: HostReader;
  #thing: string | undefined;
  #inspection = "";
  #order = "";
  #seen: MachineReport | undefined;
  #orderFault: string | null = null;

  constructor(options: HostControlOptions, control: HostControl, reader: HostReader) {
    this.#options = options;
    this.#control = control;
    this.#reader = reader;
  }

  get states(): Readonly<Record<string, MachineReport>> {
    if (this.#thing === undefined || this.#seen === undefined) return {};
    return { [this.#thing]: { ...this.#seen, fault: (this.#orderFault ?? this.#seen.fault)?.slice(0, 500) ?? null } };
  }

  obey({ view, settled }: Orders): void {
    const [own] = machinesInView.entries(view);
    this.#thing = own && machinesInView.key(own[0]);
    if (own === undefined) return void (this.#inspection = "");
    const [, machine] = own;
    const inspection = `${this.#thing}/${machine.inspection}`;
    if (inspection !== this.#inspection) void this.#inspect(inspection);
    const order = machine.order === null || !settled ? "" : `${this.#thing}/${machine.order.id}`;
    if (order === this.#order) return;
    this.#order = order;
    this.#orderFault = null;
    if (order === "") return;
    this.#bootInstaller(order, machine.order?.boot ?? null).catch((error: unknown) => {
      if (order === this.#order) this.#orderFault = reasonOf(error);
      this.#options.onChange();
    });
  }

  /** Reports nothing until the inspection is done, so that old facts are not taken for its result. */
  async #inspect(inspection: string): Promise<void> {
    this.#inspection = inspection;
    this.#seen = undefined;
    const { root, inspect } = this.#reader;
    const [file, facts] = await Promise.allSettled([readMachineFile(root), inspect(root).then(requireFit)]);
    if (inspection !== this.#inspection) return;
    const installed = file.status === "fulfilled" ? file.value : null;
    const failed = [file, facts].find((one) => one.status === "rejected");
    this.#seen = {
      plan: installed?.plan ?? null,
      system: installed?.system ?? null,
      facts: facts.status === "fulfilled" ? facts.value : null,
      fault: failed === undefined ? null : reasonOf(failed.reason),
    };
    this.#options.onChange();
  }

  /** Reboots at most once for each order. A host whose firmware ignores the next-boot entry would otherwise reboot for ever. */
  async #bootInstaller(order: string, boot: string | null): Promise<void> {
    const { bootId, folder, log } = this.#options;
    if (this.#control.refusal !== null) throw new Error(this.#control.refusal);
    const obeyed = await folder.read<Obeyed>(obeyedFile);
    const hasRebooted = obeyed?.order === order && obeyed.boot !== bootId;
    if (hasRebooted || (boot !== null && boot !== bootId))
      throw new Error("it has booted its system since the order, and not the installer");
    await folder.save(obeyedFile, { order, boot: bootId } satisfies Obeyed);
    if (order !== this.#order) return;
    log.warn("booting-installer", { order });
    await this.#control.reboot("installer");
  }
}

/** A receipt that fits no frame is never sent, and an installation or an inspection would wait for it. */
function requireFit(inventory: MachineInventory): MachineInventory {
  if (Buffer.byteLength(JSON.stringify(inventory)) <= inventoryBytesMax) return inventory;
  throw new Error(`its inventory of ${inventory.disks.length} disks and ${inventory.nics.length} NICs is too large to report`);
}

async function readMachineFile(root: string): Promise<MachineFile | null> {
  try {
    const file = JSON.parse(await readFile(join(root, machineFilePath), "utf8")) as Partial<MachineFile> | null;
    if (typeof file?.plan === "string" && typeof file.system === "string") return file as MachineFile;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
  }
  throw new Error(`${machineFilePath} is damaged or cannot be read`);
}
