/** The guest's files in a machine's backup: `aether workload backup show`, and `aether workload restore --to`. */
import { firmwarePath } from "@aether/core/internal/workloads/spec/firmware";
import { usage } from "../../../base/terminal/failure.ts";
import type { BackupChoice } from "../choose.ts";
import { downloadPaths } from "../download.ts";
import { listFiles, printFiles } from "../files.ts";
import { checkedPath } from "../stream.ts";
import { readContents } from "./contents.ts";
import type { Machine } from "./machine.ts";
import { chooseBackup, withSource } from "./source.ts";

export async function showFiles(machine: Machine): Promise<void> {
  const path = checkedPath(machine.call.args["path"] ?? "");
  const disk = path === "" ? undefined : diskOf(machine, path);
  await withSource(machine, async (source) => {
    const choice = await chooseBackup(machine, source);
    const files = disk === undefined ? [await listDisks(machine, choice)] : listFiles(machine, { ...choice, disk }, path);
    await printFiles(machine, { instance: machine.name }, choice, files);
  });
}

export async function restoreFiles(machine: Machine): Promise<void> {
  const { call, fullName } = machine;
  const given = call.text("path");
  if (given === undefined || call.text("to") === undefined)
    throw usage("--path and --to go together", `for example: aether workload restore ${fullName} --path root/1/etc/hosts --to .`);
  const path = checkedPath(given);
  const disk = diskOf(machine, path);
  await withSource(machine, (source) =>
    downloadPaths(machine, [path], async () => ({ ...(await chooseBackup(machine, source)), disk })),
  );
}

function diskOf({ fullName }: Machine, path: string): string {
  const [disk = ""] = path.split("/", 1);
  if (/^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$/.test(disk)) return disk;
  throw usage("the path must begin with the name of a disk", `see: aether workload backup show ${fullName}`);
}

async function listDisks(machine: Machine, choice: BackupChoice) {
  const { definition, names } = await readContents(machine, choice);
  return definition.template.volumes
    .filter(({ name, path }) => names.includes(name) && path !== firmwarePath)
    .map(({ name }) => ({ path: name, type: "folder", bytes: null, mode: null, modifiedAt: null }) as const);
}
