/** The driver's steps on a machine of folders, as the agent takes them. */
import { expect, onTestFinished } from "vitest";
import type { ImageDriver } from "../driver.ts";
import { call, FolderMachine, orderFor } from "./folder-machine.ts";
import { power } from "./power.ts";

function newMachine(): FolderMachine {
  const machine = new FolderMachine();
  power.changesLeft = Infinity;
  power.freeBytes = 2 ** 30;
  onTestFinished(machine.remove);
  return machine;
}

/** Returns the driver of the trial's boot. */
export async function tryOut(machine: FolderMachine, name: string, order = orderFor(name)): Promise<ImageDriver> {
  const driver = await machine.openDriver();
  await driver.stage(order, call);
  expect(await driver.activate(order)).toBe("needs-reboot");
  return machine.boot();
}

export async function rolledOut(...names: readonly string[]): Promise<FolderMachine> {
  const machine = newMachine();
  await machine.boot();
  for (const name of names) await (await tryOut(machine, name)).confirm(orderFor(name));
  return machine;
}

/** The running, the confirmed and the previous one. */
export const systemsOf = async (driver: ImageDriver) => {
  const { running, confirmed, previous } = await driver.observe();
  return [running, confirmed, previous].map((one) => one?.id.at(-1)?.replace("e", "0") ?? null);
};
