import { hash } from "node:crypto";
import type { Task } from "./runtime.ts";

/**
 * An instance's MAC address in one of its networks. Unless the file names it, it is locally administered (02:…), and stays the same when the
 * instance moves.
 */
export function macAddress(
  { workload, slot, template }: Pick<Task, "workload" | "slot"> & Partial<Pick<Task, "template">>,
  network: "user" | "tenant",
): string {
  const chosen = network === "user" ? template?.vm?.mac : undefined;
  return chosen ?? `02${hash("sha256", `${workload}.${slot} ${network}`).slice(0, 10).replace(/../g, ":$&")}`;
}
