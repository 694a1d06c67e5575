import { appendFileSync } from "node:fs";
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

/** As a hosting provider would. The operator's ssh knows the machine at its new address. */
export async function renumberHost({ lab }: { readonly lab: HostsLab }, host: string, from: string, to: string): Promise<void> {
  await lab.sh(`ip -n ${host} addr del ${from}/24 dev eth0; ip -n ${host} addr add ${to}/24 dev eth0`);
  appendFileSync(lab.sshFiles.knownHosts, `${to} ${await lab.on(host, "cat /etc/ssh/ssh_host_ed25519_key.pub")}`);
}
