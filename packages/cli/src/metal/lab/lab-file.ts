/** A lab's folder, and its machines' identities. */
import { join } from "node:path";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import type { ProcessId } from "@aether/system/internal/process-table";
import { clusterFolder, secretsFolder } from "../../base/home/home.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";

export interface Wiring {
  /** Two NICs for each machine. */
  readonly bond: boolean;
  /** The switch passes only frames with this tag. */
  readonly vlan: number | null;
}

export interface Lab extends Wiring {
  readonly format: 1;
  /** Four hex digits. They keep the machines apart from those of an earlier lab, whose rows the cluster may have. */
  readonly id: string;
  readonly context: string;
  readonly machines: number;
  readonly hasKvm: boolean;
  /** The members' ports for agents. */
  readonly ports: readonly number[];
  readonly tokenId: string;
  /** Where the example was copied to. */
  readonly fleetFile: string | null;
}

/** How to reach the lab's process, which serves the machines' BMCs. */
export interface BmcAccess {
  readonly process: ProcessId;
  readonly url: string;
  readonly fingerprint: string;
}

export interface Box {
  readonly name: string;
  readonly serial: string;
  readonly uuid: string;
  readonly macs: readonly string[];
}

/** QEMU's built-in DHCP server has only this many leases. */
export const machinesMax = 16;
/** Reserved for documentation (RFC 5737), so the addresses that machines report lead nowhere on a real network. */
export const labNetwork = { subnet: "192.0.2.0/24", members: "192.0.2.100", first: "192.0.2.101", last: "192.0.2.199" };
export const bmcUser = "lab";

/** In the cluster's folder, so that the lab ends when the cluster is destroyed. */
export function labFiles(home: string, cluster: string) {
  const folder = join(clusterFolder(home, cluster).root, "lab");
  return {
    folder,
    lab: join(folder, "lab.json"),
    bmc: join(folder, "bmc.json"),
    image: join(folder, "image.iso"),
    example: join(folder, "fleet.toml"),
    log: join(folder, "lab.log"),
    /** Held by the lab's process. */
    lock: join(folder, "lock"),
    password: join(secretsFolder(home), "bmc", `lab-${cluster}`),
    passwordReference: `\${secrets:bmc/lab-${cluster}}`,
  };
}
export type LabFiles = ReturnType<typeof labFiles>;

export function listBoxes({ id, machines, bond }: Pick<Lab, "id" | "machines" | "bond">): readonly Box[] {
  return Array.from({ length: machines }, (_, at) => {
    const number = `${at + 1}`.padStart(2, "0");
    return {
      name: `box${at + 1}`,
      serial: `LAB-${id.toUpperCase()}-${number}`,
      uuid: `ae7e0000-0000-4000-8000-0000${id}00${number}`,
      macs: (bond ? [1, 2] : [1]).map((nic) => `52:54:${id.slice(0, 2)}:${id.slice(2)}:${number}:0${nic}`),
    };
  });
}

export const writeJson = (file: string, value: object): Promise<void> => writeDurably(file, `${JSON.stringify(value)}\n`, 0o600);

export async function readJson<A>(file: string): Promise<A | null> {
  const text = await readIfThere(file);
  try {
    return text === null ? null : (JSON.parse(text) as A);
  } catch {
    throw new Failure(exit.failed, `${file} is damaged`, "remove the lab: aether lab down");
  }
}
