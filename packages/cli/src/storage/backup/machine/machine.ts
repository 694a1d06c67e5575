/** The virtual machine that a command names. */
import { splitEnding } from "@aether/core/internal/workloads/names/words";
import type { VmCapture } from "@aether/core/internal/storage/job/shapes";
import { readWorkload } from "../../../base/placement/read.ts";
import { usage } from "../../../base/terminal/failure.ts";
import type { ConnectedSession } from "../api.ts";
import type { Subject } from "../subject.ts";
import { nameFor } from "../../../base/terminal/command.ts";

/** Its `name` is that of an instance. Without a slot in the argument it is the first, which only `requireOneInstance` confirms. */
export interface Machine extends Subject {
  readonly workload: string;
  /** The workload as hints name it. */
  readonly fullName: string;
  readonly isSlotGiven: boolean;
}

export function openMachine(session: ConnectedSession, word = session.call.arg("workload")): Machine {
  const [, workload, slot] = /^([a-z][a-z0-9-]{0,39})(\.[\w-]{1,63})?$/.exec(word) ?? [];
  if (workload === undefined)
    throw usage(`${JSON.stringify(word.slice(0, 60))} is no name of a workload`, "see: aether workload list");
  const fullName = splitEnding(nameFor(session.call, word)).name;
  return {
    ...session,
    fullName,
    noun: "workload",
    name: `${workload}${slot ?? ".0"}`,
    confirmation: workload,
    workload,
    isSlotGiven: slot !== undefined,
  };
}

export async function requireOneInstance({ api, name, workload, isSlotGiven }: Machine): Promise<string> {
  if (isSlotGiven) return name;
  const { type, replicas } = (await readWorkload(api, workload)).spec;
  if (type !== "daemon" && replicas <= 1) return name;
  throw usage(`${workload} has several instances`, `name one, such as ${workload}.${type === "daemon" ? "NODE" : "0"}`);
}

export function checkedWorkload(name: string): string {
  if (/^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$/.test(name)) return name;
  throw usage(
    `${JSON.stringify(name.slice(0, 60))} cannot name a workload`,
    "write 1 to 40 lower-case letters, digits and inner hyphens",
  );
}

/** An attached volume looks like the machine's other disks to its guest, but is in none of the machine's snapshots and backups. */
export async function formatAttachedVolumes({ api, name, workload }: Machine, fate: string): Promise<string> {
  const { attachedVolumes = [] } = await readWorkload(api, workload);
  const own = attachedVolumes.filter(({ instance }) => instance === name);
  return own.map(({ id: standaloneName }) => `note: the attached volume ${standaloneName} ${fate}\n`).join("");
}

export const captureText = ({ consistency, why }: VmCapture): string =>
  ({ stopped: "the machine was off", quiesced: "frozen by the guest agent", crash: `crash-consistent: ${why}` })[consistency];
