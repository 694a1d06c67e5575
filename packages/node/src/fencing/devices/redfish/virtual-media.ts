/** The virtual drives of a system (DMTF's schema VirtualMedia). testing/profiles.ts has the BMCs that each rule is for, with sources. */
import { at, listAt, textAt } from "../../bmc/json.ts";
import { isRefused } from "../../bmc/refused.ts";
import type { Session } from "../../bmc/session.ts";
import type { BootDevice } from "../fence-device.ts";
import { bootsOnlyFirstDrive } from "./dell-boot.ts";
import { linkAt, linksIn, fetchManagers, patch } from "./service.ts";

interface Drive {
  readonly link: string;
  readonly resource: unknown;
}

const drivesMax = 16;
const pollsMax = 20;
const pollMs = 1_000;
/** With these statuses a drive says that it takes no URLs. Another drive may, so the next one is tried. */
const unfitStatuses = [400, 405];

export const deviceFor = (image: string): BootDevice => (/\.iso$/i.test(new URL(image).pathname) ? "cdrom" : "usb");

export class VirtualMedia {
  readonly #session: Session;
  readonly #system: () => Promise<string>;

  constructor(session: Session, system: () => Promise<string>) {
    this.#session = session;
    this.#system = system;
  }

  /** Inserts the image at this URL into the first drive that takes it, and returns the kind of device to boot from. */
  async insert(image: string): Promise<BootDevice> {
    const drives = await this.drivesFor(image);
    const refusals = new Map<Drive, string>();
    const tryOn = (drive: Drive, order: Promise<void>) =>
      order.catch((error: unknown) => {
        if (!isRefused(error, ...unfitStatuses)) throw error;
        refusals.set(drive, error.message);
      });
    // Eject every loaded drive, because the firmware could boot the image in another one instead.
    for (const drive of drives.filter(isLoaded)) await tryOn(drive, this.#eject(drive));
    for (const drive of drives.filter((one) => !refusals.has(one))) {
      await tryOn(drive, this.#insert(drive, image));
      if (refusals.has(drive)) continue;
      await this.#awaitInserted(drive, true);
      return deviceFor(image);
    }
    throw new Error([...refusals.values()].slice(0, 2).join("; "));
  }

  async eject(): Promise<void> {
    for (const drive of (await this.#drives()).drives.filter(isLoaded)) await this.#eject(drive);
  }

  /** The drives that can boot this image, the most promising first. Throws if there is none. */
  async drivesFor(image: string): Promise<readonly Drive[]> {
    const types = deviceFor(image) === "cdrom" ? ["CD", "DVD"] : ["USBStick"];
    const { drives, managers } = await this.#drives();
    const fitting = drives.filter(({ resource }) => {
      const listed = listAt(resource, "MediaTypes");
      // Dell's iDRAC 10 boots only from its first drive.
      const isBootable = at(resource, "Id") === "1" || !managers.some(bootsOnlyFirstDrive);
      return isBootable && (listed.length === 0 || types.some((type) => listed.includes(type)));
    });
    if (fitting.length > 0) return fitting.toSorted((a, b) => rankOf(a) - rankOf(b));
    throw new Error(
      `${this.#session.origin} has no virtual ${types[0]} drive; an image named .iso takes a CD, any other a USBStick`,
    );
  }

  /** The drives belong to the system since Redfish 2020.3, and to its managers before. */
  async #drives() {
    const system = await this.#session.get(await this.#system());
    const managers = await fetchManagers(this.#session, system);
    for (const collection of [system, ...managers].flatMap((owner) => linkAt(owner, "VirtualMedia") ?? [])) {
      const drives: Drive[] = [];
      for (const link of linksIn(await this.#session.get(collection), "Members").slice(0, drivesMax))
        drives.push({ link, resource: await this.#session.get(link) });
      if (drives.length > 0) return { drives, managers };
    }
    throw new Error(`${this.#session.origin} has no virtual media; it may need a licence`);
  }

  /** Some services refuse the optional parameters, and others demand some: each is added when a refusal names it. */
  async #insert(drive: Drive, Image: string): Promise<void> {
    const link = actionOf(drive, "InsertMedia");
    // A drive without the action is loaded by a PATCH, which is repeated without `WriteProtected` if it is refused.
    if (link === undefined)
      return patch(this.#session, drive.link, { Image, Inserted: true, WriteProtected: true }).catch((error: unknown) => {
        if (!isRefused(error, 400)) throw error;
        return patch(this.#session, drive.link, { Image, Inserted: true });
      });
    const unsent = new Set<object>([
      { TransferProtocolType: new URL(Image).protocol.slice(0, -1).toUpperCase() },
      { TransferMethod: "Stream" },
      // Credentials for the image's server, which needs none.
      { UserName: "none", Password: "none" },
    ]);
    for (const body = { Image }; ;)
      try {
        return void (await this.#session.send({ method: "POST", link, body }));
      } catch (error) {
        const errorBody = isRefused(error, 400) ? JSON.stringify(error.reply.body ?? "") : "";
        const demanded = [...unsent].find((parameters) => Object.keys(parameters).some((name) => errorBody.includes(name)));
        if (demanded === undefined) throw error;
        unsent.delete(demanded);
        Object.assign(body, demanded);
      }
  }

  async #eject(drive: Drive): Promise<void> {
    const link = actionOf(drive, "EjectMedia");
    if (link === undefined) await patch(this.#session, drive.link, { Image: null, Inserted: false });
    else await this.#session.send({ method: "POST", link, body: {} });
    await this.#awaitInserted(drive, false);
  }

  async #awaitInserted({ link }: Drive, inserted: boolean): Promise<void> {
    for (let polls = 1; (at(await this.#session.get(link), "Inserted") === true) !== inserted; polls++) {
      if (polls === pollsMax) {
        const what = inserted ? "inserted; check that the BMC can fetch its URL" : "ejected";
        throw new Error(`${this.#session.origin} has accepted the order, but the image is not ${what}`);
      }
      await this.#session.sleep(pollMs);
    }
  }
}

const actionOf = ({ resource }: Drive, name: string) => textAt(resource, "Actions", `#VirtualMedia.${name}`, "target");
const isLoaded = ({ resource }: Drive): boolean => Boolean(textAt(resource, "Image")) || at(resource, "Inserted") === true;

/** Lower ranks are tried first. XClarity's RDOC drives take only uploads, and a drive without InsertMedia may be for the BMC's own console. */
function rankOf(drive: Drive): number {
  const faults = [listAt(drive.resource, "MediaTypes").length === 0, actionOf(drive, "InsertMedia") === undefined];
  return /rdoc/i.test(drive.link) ? 3 : faults.filter(Boolean).length;
}
