/** The one-time boot override of a system (DMTF's schema ComputerSystem), and where vendors differ from it. */
import type { BootOrder } from "@aether/core/internal/fencing/power/events";
import { at, listAt, textAt } from "../../bmc/json.ts";
import { isRefused } from "../../bmc/refused.ts";
import type { Session } from "../../bmc/session.ts";
import type { BootControl, BootDevice } from "../fence-device.ts";
import { prepareDellImport, importVirtualCdBoot } from "./dell-boot.ts";
import { linkAt, fetchManagers, patch } from "./service.ts";
import { deviceFor, VirtualMedia } from "./virtual-media.ts";

const targets: Readonly<Record<BootDevice, string>> = { pxe: "Pxe", cdrom: "Cd", usb: "Usb" };

export class RedfishBoot implements BootControl {
  readonly media: VirtualMedia;
  readonly #session: Session;
  readonly #system: () => Promise<string>;

  /** `system` gives the link of the ComputerSystem. */
  constructor(session: Session, system: () => Promise<string>) {
    this.#session = session;
    this.#system = system;
    this.media = new VirtualMedia(session, system);
  }

  async check(order: BootOrder): Promise<void> {
    if (order.from === "eject") return;
    if (order.from !== "image") return void (await this.#plan(order.from, false));
    await this.media.drivesFor(order.image);
    await this.#plan(deviceFor(order.image), true);
  }

  async once(device: BootDevice, isVirtual = false): Promise<void> {
    const { dellImport, writes } = await this.#plan(device, isVirtual);
    // First: a change of the boot mode leaves a pending job, and iDRAC imports nothing while it has one.
    if (dellImport !== undefined) await importVirtualCdBoot(this.#session, dellImport);
    for (const [link, fields] of writes) await patch(this.#session, link, { Boot: Object.fromEntries(fields) });
  }

  /** Only reads. Each field goes to the settings resource if that has it (sushy, system.py, set_system_boot_options). */
  async #plan(device: BootDevice, isVirtual: boolean) {
    const session = this.#session;
    const link = await this.#system();
    const system = await session.get(link);
    const settingsLink = linkAt(system, "@Redfish.Settings", "SettingsObject") ?? link;
    const settings = settingsLink === link ? undefined : await session.get(settingsLink).catch(unlessMissing);
    const dellImport = isVirtual ? prepareDellImport(session, system, await fetchManagers(session, system), device) : undefined;
    const allowed = [system, settings].flatMap((one) => listAt(one, "Boot", "BootSourceOverrideTarget@Redfish.AllowableValues"));
    const target = device === "cdrom" && allowed.includes("UsbCd") && bootsAsUsbCd(system) ? "UsbCd" : targets[device];
    if (dellImport === undefined && allowed.length > 0 && !allowed.includes(target))
      throw new Error(`${session.origin} cannot boot from ${target}, only ${session.quote([...new Set(allowed)].join(", "))}`);
    const fields = Object.entries({
      ...(dellImport === undefined && { BootSourceOverrideEnabled: "Once", BootSourceOverrideTarget: target }),
      ...([system, settings].some((one) => at(one, "Boot", "BootSourceOverrideMode") === "Legacy") && {
        BootSourceOverrideMode: "UEFI",
      }),
    });
    return {
      dellImport,
      writes: Map.groupBy(fields, ([key]) => (at(settings, "Boot", key) === undefined ? link : settingsLink)),
    };
  }
}

/** Supermicro's virtual drive is the target UsbCd. It lists Cd too, but that is right on one model only (sushy, set_system_boot_options). */
const bootsAsUsbCd = (system: unknown): boolean =>
  /^supermicro$/i.test(textAt(system, "Manufacturer") ?? "") && !/^ars-111gl-nhr$/i.test(textAt(system, "Model") ?? "");

function unlessMissing(error: unknown): undefined {
  if (!isRefused(error, 404)) throw error;
}
