import { join } from "node:path";
import type { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { Operator } from "./operator.ts";

/** `entries`: the lines of each `[[hosts]]`. */
export const hostsFile = (name: string, size: number, entries: readonly string[]): string =>
  [`[cluster]\nname = "${name}"\nsize = ${size}\n[cloud]\nprovider = "hosts"`, ...entries].join("\n[[hosts]]\n");

/** An operator whose computer is on the lab's network, with the lab's ssh. */
export function operatorIn(lab: HostsLab, name: string, size: number, entries: readonly string[]): Operator {
  const operator = new Operator(name, hostsFile(name, size, entries));
  lab.wrap("operator-node", [process.execPath]);
  operator.node = join(lab.bin, "operator-node");
  operator.runMs = 380_000;
  Object.assign(operator.env, lab.env, { TMPDIR: operator.folder });
  return operator;
}
