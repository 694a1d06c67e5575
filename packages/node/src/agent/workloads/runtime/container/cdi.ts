/**
 * Devices of the Container Device Interface: a vendor's tool describes each in a file, and the engine applies that. An engine passes over a
 * file that is too new for it, and then only calls the device unresolvable. So the files tell what the node has, and a trial tells whether
 * the engine agrees.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { namesIn } from "@aether/system/internal/read-or-empty";
import { failureMessage } from "../tool.ts";

interface CdiFile {
  readonly path: string;
  readonly version: string;
  /** As VENDOR/CLASS=NAME. Empty if the file is damaged. */
  readonly devices: readonly string[];
}

interface CdiFault {
  readonly found: string;
  readonly remedy: string;
}

/** podman 4.3, the oldest that nodes may have, reads no later one. */
// oxlint-disable-next-line aether/no-old-releases -- a version of the CDI specification
const safeVersion = "0.5.0";

/** NVIDIA's tool has no option for the version: it writes the oldest that has all the fields it uses. */
const nvidiaRemedy =
  "upgrade the engine, or write NVIDIA_CTK_CDI_GENERATE_FEATURE_FLAGS=no-additional-gids-for-device-nodes into " +
  "/etc/nvidia-container-toolkit/nvidia-cdi-refresh.env, restart nvidia-cdi-refresh.service, and remove NVIDIA's file from /etc/cdi";

export class CdiDevices {
  readonly #runTrial: (device: string) => Promise<void>;
  readonly #folders: readonly string[];
  /** All trials have the same container's name, so they take turns. */
  #lastTrial: Promise<string | null> = Promise.resolve(null);

  constructor(runTrial: (device: string) => Promise<void>, folders: readonly string[] = ["/etc/cdi", "/var/run/cdi"]) {
    this.#runTrial = runTrial;
    this.#folders = folders;
  }

  /** Why no container can have this device, or null. */
  async findLack(device: string): Promise<string | null> {
    const file = (await this.#readFiles()).findLast(({ devices }) => devices.includes(device));
    if (file === undefined) return `no CDI file in ${this.#folders.join(" or ")} has ${device}`;
    const fault = await this.#tryDevice(file, device);
    return fault === undefined ? null : `${fault.found}; see: aether node check`;
  }

  /** Of the first file that the engine cannot use. */
  async findFault(): Promise<CdiFault | undefined> {
    for (const file of await this.#readFiles()) {
      const [device] = file.devices;
      if (device === undefined) return { found: `${file.path} is no valid CDI file`, remedy: "generate it again, or remove it" };
      const fault = await this.#tryDevice(file, device);
      if (fault !== undefined) return fault;
    }
    return undefined;
  }

  /** Only a failure of CDI itself counts. A vendor's hook may fail in the trial's container, which has no image, and work in all others. */
  async #tryDevice({ path, version }: CdiFile, device: string): Promise<CdiFault | undefined> {
    this.#lastTrial = this.#lastTrial.then(() => failureMessage(this.#runTrial(device)));
    const failure = (await this.#lastTrial) ?? "";
    if (failure.includes("could not select device driver"))
      return {
        found: `this Docker does not read CDI files such as ${path}`,
        remedy: 'use Docker 25 or later, with "features": {"cdi": true} in /etc/docker/daemon.json',
      };
    if (failure.includes("unresolvable CDI devices"))
      return {
        found: `the container engine cannot read ${path}, which has cdiVersion ${version}`,
        remedy: device.startsWith("nvidia.com/")
          ? nvidiaRemedy
          : `upgrade the engine, or generate the file for cdiVersion ${safeVersion}; no other file there may have ${device}`,
      };
    if (!failure.includes("failed to stat CDI host device")) return undefined;
    return { found: `${path} names a device that the node lacks`, remedy: "load its driver, or generate the file again" };
  }

  #readFiles(): Promise<readonly CdiFile[]> {
    const paths = this.#folders.flatMap((folder) => namesIn(folder, /\.(?:json|yaml)$/).map((name) => join(folder, name)));
    return Promise.all(paths.map(readCdiFile));
  }
}

async function readCdiFile(path: string): Promise<CdiFile> {
  // Most nodes have no such file, and so never load the parser. It reads JSON too.
  const { parse } = await import("yaml");
  try {
    const content: unknown = parse(readFileSync(path, "utf8"), { schema: "failsafe", logLevel: "error" });
    const { cdiVersion, kind, devices } = content as { cdiVersion: string; kind: string; devices: { name: string }[] };
    return { path, version: cdiVersion, devices: devices.map(({ name }) => `${kind}=${name}`) };
  } catch {
    return { path, version: "", devices: [] };
  }
}
