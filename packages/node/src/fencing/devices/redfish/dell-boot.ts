/**
 * Boots a Dell server from its virtual CD. Only iDRAC 9 with firmware 6 and 7 takes the standard boot target Cd for that drive. The others
 * need an imported configuration (openstack/ironic, drac/boot.py and redfish/boot.py; openstack/sushy, oem/dell).
 */
import { at, listAt, objectAt, textAt } from "../../bmc/json.ts";
import { isRefused } from "../../bmc/refused.ts";
import type { Session } from "../../bmc/session.ts";
import type { BootDevice } from "../fence-device.ts";

export interface DellImport {
  /** The URL of the action ImportSystemConfiguration. */
  readonly link: string;
  readonly managerId: string;
}

const pollsMax = 90;
const pollMs = 2_000;
const missingPollsMax = 10;

/** Undefined where the standard override will do. Throws if neither will. */
export function prepareDellImport(
  session: Session,
  system: unknown,
  managers: readonly unknown[],
  device: BootDevice,
): DellImport | undefined {
  const idrac = managers.find((manager) => at(manager, "ManagerType") === "BMC");
  const firmware = textAt(idrac, "FirmwareVersion") ?? "unknown";
  if (!/^dell\b/i.test(textAt(system, "Manufacturer") ?? "") || /^[67]\./.test(firmware)) return undefined;
  const name = `${session.origin}, an iDRAC with firmware ${session.quote(firmware)},`;
  if (device !== "cdrom") throw new Error(`${name} boots only an image named .iso`);
  const [, action] =
    Object.entries(objectAt(idrac, "Actions", "Oem")).find(([key]) => key.endsWith(".ImportSystemConfiguration")) ?? [];
  const link = textAt(action, "target");
  const managerId = /^[\w.-]+$/.exec(textAt(idrac, "Id") ?? "")?.[0];
  if (link !== undefined && managerId !== undefined) return { link, managerId };
  throw new Error(
    `${name} offers no ImportSystemConfiguration to choose its virtual drive; update its firmware, or boot from pxe`,
  );
}

/** iDRAC 10, of the servers from generation 17 on, boots only from the drive 1. */
export const bootsOnlyFirstDrive = (manager: unknown): boolean =>
  textAt(manager, "Id")?.startsWith("iDRAC") === true && Number.parseInt(textAt(manager, "Model") ?? "", 10) >= 17;

export async function importVirtualCdBoot(session: Session, { link, managerId }: DellImport): Promise<void> {
  // White space between the elements fails the job.
  const attributes = Object.entries({ BootOnce: "Enabled", FirstBootDevice: "VCD-DVD" })
    .map(([name, value]) => `<Attribute Name="ServerBoot.1#${name}">${value}</Attribute>`)
    .join("");
  const ImportBuffer = `<SystemConfiguration><Component FQDD="${managerId}">${attributes}</Component></SystemConfiguration>`;
  const reply = await session.send({ method: "POST", link, body: { ShareParameters: { Target: ["ALL"] }, ImportBuffer } });
  if (reply.status !== 202) return;
  const task = reply.header("location")?.replace(/^https?:\/\/[^/]+/, "");
  if (task === undefined) throw new Error(`${session.origin} names no task for the choice of the boot device`);
  await awaitImport(session, task);
}

async function awaitImport(session: Session, link: string): Promise<void> {
  for (let polls = 1; polls <= pollsMax; polls++) {
    await session.sleep(pollMs);
    const reply = await session.send({ method: "GET", link }).catch((error: unknown) => {
      // The task appears some seconds after its link.
      if (!isRefused(error, 404) || polls > missingPollsMax) throw error;
    });
    const state = textAt(reply?.body, "TaskState") ?? "";
    if (reply === undefined || reply.status === 202 || /^(?:New|Pending|Starting|Running)$/.test(state)) continue;
    if (at(reply.body, "TaskStatus") !== "Critical" && !/^(?:Exception|Killed|Cancelled)$/.test(state)) return;
    const words = textAt(listAt(reply.body, "Messages").at(-1), "Message") ?? state;
    throw new Error(`${session.origin} could not choose its virtual drive (${session.quote(words)}); see the iDRAC's job queue`);
  }
  throw new Error(
    `${session.origin} has not chosen its virtual drive after ${(pollsMax * pollMs) / 1_000} s; see the iDRAC's job queue`,
  );
}
