import { hash } from "node:crypto";
import type { Task } from "./runtime.ts";

/** Locally administered, and the same on every node. */
export const macAddress = ({ workload, slot }: Pick<Task, "workload" | "slot">, network: "user" | "tenant"): string =>
  `02${hash("sha256", `${workload}.${slot} ${network}`).slice(0, 10).replace(/../g, ":$&")}`;
