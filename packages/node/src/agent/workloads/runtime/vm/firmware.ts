/** UEFI and the TPM of a QEMU machine. Child processes touch their state: it may be on a file server. */
import { existsSync } from "node:fs";
import { rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { firmwareFiles, firmwarePath } from "@aether/core/internal/workloads/spec/firmware";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { listFolder } from "@aether/system/internal/durable-file";
import { textIn } from "@aether/system/internal/read-or-empty";
import { isFile } from "../../../storage/drivers/folder-content.ts";
import { move } from "../remove-tree.ts";
import type { Inputs, Task } from "../runtime.ts";
import { failureMessage, runTool } from "../tool.ts";
import { asUser, type EngineUser } from "./engine-user.ts";
import { syncPaths } from "../host-files.ts";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";

const startSwtpmSource = embed(import.meta.url, "./start-swtpm.sh");

export interface Uefi {
  readonly code: string;
  /** The variables that a new machine begins with. */
  readonly template: string;
  readonly needsSmm: boolean;
}

/** The fields that are read of QEMU's schema of firmware descriptors, firmware.json. */
interface Descriptor {
  readonly "interface-types"?: readonly string[];
  readonly mapping?: { readonly executable?: FlashFile; readonly "nvram-template"?: FlashFile };
  readonly targets?: readonly { readonly architecture?: string; readonly machines?: readonly string[] }[];
  readonly features?: readonly string[];
}
type FlashFile = { readonly filename: string; readonly format: string };

/** Where distributions describe their firmware. A file in a later folder hides one of the same name. */
const descriptorFolders = ["/usr/share/qemu/firmware", "/etc/qemu/firmware"];

/** The node's builds of UEFI for q35, the best first. */
export async function listUefi(isSecure: boolean): Promise<readonly Uefi[]> {
  const files = new Map<string, string>();
  for (const folder of descriptorFolders) for (const name of await listFolder(folder)) files.set(name, join(folder, name));
  const found = [...files.keys()].toSorted().flatMap((name): Uefi[] => {
    const parsed = parseJson(textIn(files.get(name) ?? ""));
    const { mapping, targets, features = [], "interface-types": types }: Descriptor = isRecord(parsed) ? parsed : {};
    const code = mapping?.executable;
    const template = mapping?.["nvram-template"];
    const isForQ35 = targets?.some((to) => to.architecture === "x86_64" && to.machines?.includes("pc-q35-*"));
    if (types?.includes("uefi") !== true || isForQ35 !== true || features.includes("enrolled-keys") !== isSecure) return [];
    if (code?.format !== "raw" || template?.format !== "raw") return [];
    return [{ code: code.filename, template: template.filename, needsSmm: features.includes("requires-smm") }];
  });
  // Only Secure Boot gains from SMM, which some nested hypervisors lack.
  return found
    .filter(({ code, template }) => existsSync(code) && existsSync(template))
    .toSorted((a, b) => Number(a.needsSmm !== isSecure) - Number(b.needsSmm !== isSecure));
}

const lackOfUefi = (isSecure: boolean): string =>
  `no UEFI firmware${isSecure ? " with enrolled keys" : ""} is installed; install ovmf or edk2-ovmf`;

export const probeUefi = async (isSecure: boolean): Promise<string | null> =>
  (await listUefi(isSecure)).length > 0 ? null : lackOfUefi(isSecure);

export const probeTpm = (): Promise<string | null> =>
  failureMessage(
    runTool("swtpm", ["socket", "--print-capabilities"]).then((capabilities) => {
      if (!capabilities.includes("nvram-backend-file")) throw new Error("swtpm is older than 0.7");
    }),
  );

/** The state lasts as long as the root disk: with its volume, or else with the task. */
export const stateFolder = (task: Task): string => task.volumes[stateVolume(task)?.name ?? ""]?.path ?? task.folder;
const stateVolume = ({ template }: Task) =>
  [firmwarePath, "/"].flatMap((wanted) => template.volumes.filter(({ path }) => path === wanted)).at(0);

/** The raw file behind the drive `vars`. */
export const variablesFile = (task: Task): string =>
  join(stateFolder(task), task.template.vm?.secureBoot === true ? firmwareFiles.secureVariables : firmwareFiles.variables);

/** Makes the variables at the first start. Later ones get a build with the same size of flash, which alone can read them. */
export async function prepareUefi(task: Task): Promise<Uefi | undefined> {
  await adoptRestoredState(task);
  if (task.template.vm?.firmware !== "uefi") return undefined;
  const isSecure = task.template.vm.secureBoot === true;
  const file = variablesFile(task);
  const builds = await listUefi(isSecure);
  if (builds[0] === undefined) throw new Error(lackOfUefi(isSecure));
  if (!(await isFile(file))) {
    await runTool("install", ["-m", "600", "--", builds[0].template, `${file}.new`]);
    await syncPaths([`${file}.new`]);
    await move(`${file}.new`, file);
  }
  const bytes = Number(await runTool("stat", ["-c", "%s", "--", file]));
  for (const build of builds) if ((await stat(build.template)).size === bytes) return build;
  throw new Error(
    `no UEFI firmware of this node reads variables of ${bytes} bytes; install the build that made them, or delete ${file}`,
  );
}

/** The backup of a root disk in a folder holds the state. Restored into a qcow2 volume, it leaves the files beside the image. */
async function adoptRestoredState(task: Task): Promise<void> {
  const root = task.template.volumes.find(({ path }) => path === "/");
  const folder = task.volumes[root?.name ?? ""]?.path;
  if (root === undefined || !isImage(root.driver) || folder === undefined || stateVolume(task)?.path !== firmwarePath) return;
  for (const name of Object.values(firmwareFiles))
    if (await isFile(join(folder, name))) await move(join(folder, name), join(stateFolder(task), name));
}

const tpmKeyFile = "tpm-key";
/** swtpm stretches a passphrase little and with a fixed salt, so a short one could be guessed from a backup. */
const tpmKeyCharsMin = 32;

/** The run folder is in memory, and swtpm deletes the file when it has read it. */
export async function writeTpmKey(runFolder: string, { template }: Task, { tpmKey = "" }: Inputs): Promise<void> {
  if (template.vm?.tpm !== true) return;
  if (tpmKey.length < tpmKeyCharsMin)
    throw new Error(`tpm_key has fewer than ${tpmKeyCharsMin} characters; set its secret to the output of: openssl rand -hex 32`);
  await writeFile(join(runFolder, tpmKeyFile), tpmKey, { mode: 0o600 });
}

/** Why the machine did not start, if its log shows a wrong key. swtpm leaves the state as it is then. */
export const explainTpmFault = (log: string): string | undefined =>
  /^swtpm: .*Error from SWTPM_NVRAM_GetDecryptedData/m.test(log)
    ? "tpm_key does not open its TPM's state; give the secret its former value, or for a new TPM see: aether workload clone --help"
    : undefined;

/** Shell commands that start swtpm at the socket `tpm`. */
export function tpmCommands(task: Task, user: EngineUser | null): string[] {
  if (task.template.vm?.tpm !== true) return [];
  // An NFS server checks each write, so another owner would lock out the source's swtpm, also after an abort.
  const keepsOwner = task.incoming !== undefined && isShared(stateVolume(task)?.driver ?? "");
  const script = fillScript(startSwtpmSource, {
    state: join(stateFolder(task), firmwareFiles.tpm),
    key_file: tpmKeyFile,
    uid: user?.uid ?? "",
    keeps_owner: keepsOwner,
    run_as_user: user === null ? ":" : `as="${asUser({ uid: "$uid", gid: user.gid }).join(" ")}"`,
  });
  return [script];
}

/** The state of a machine without a root volume. */
export async function removeScratchFirmware({ folder }: Task): Promise<void> {
  for (const name of Object.values(firmwareFiles)) await rm(join(folder, name), { force: true });
}
