/** The guest's files in a machine's backup: `aether workload backup show`, and `aether workload restore --to`. */
import { allDisksOf } from "@aether/core/internal/storage/job/limits";
import { firmwarePath } from "@aether/core/internal/workloads/spec/firmware";
import { usage } from "../../../base/terminal/failure.ts";
import { momentText } from "../../../base/terminal/moment.ts";
import { withMachine, type MachineSession } from "./api.ts";
import { listFiles, printFiles } from "../files.ts";
import { checkedPath } from "../stream.ts";
import type { BackupChoice } from "../choose.ts";
import { restoreHere } from "../download.ts";
import { readContents } from "./contents.ts";
import { chooseBackup, holdsText, withSource, type Source } from "./source.ts";

export const run = withMachine(async (session) => {
  const path = checkedPath(session.call.args["path"] ?? "");
  const disk = path === "" ? undefined : diskOf(session, path);
  await withSource(session, async (source) => {
    const choice = await choose(session, source);
    const files =
      disk === undefined
        ? [await listDisks(session, source, choice)]
        : listFiles(session, source.volume, { ...choice, disk }, path);
    await printFiles(session, { instance: source.instance }, choice, files);
  });
});

export async function restoreFiles(session: MachineSession): Promise<void> {
  const { call, workload } = session;
  const given = call.text("path");
  const to = call.text("to");
  if (given === undefined || to === undefined)
    throw usage("--path and --to go together", `for example: aether workload restore ${workload} --path root/1/etc/hosts --to .`);
  const stray =
    ["as", "node"].find((flag) => call.text(flag) !== undefined) ??
    ["keep-definition", "stopped", "detach"].find((flag) => call.switched(flag));
  if (stray !== undefined) throw usage(`--${stray} and --to do not go together`, `leave out --${stray}`);
  const path = checkedPath(given);
  const disk = diskOf(session, path);
  await withSource(session, (source) =>
    restoreHere(session, source.volume, path, to, async () => ({ ...(await choose(session, source)), disk })),
  );
}

function diskOf({ workload }: MachineSession, path: string): string {
  const [disk = ""] = path.split("/", 1);
  if (/^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$/.test(disk)) return disk;
  throw usage("the path must begin with the name of a disk", `see: aether workload backup show ${workload}`);
}

async function choose(session: MachineSession, source: Source): Promise<BackupChoice> {
  const backup = await chooseBackup(session, source);
  const what = `backup ${backup.id} of ${momentText(backup.at)} (${holdsText(backup)})`;
  return { from: allDisksOf(source.instance), backup: backup.id, what };
}

async function listDisks(session: MachineSession, source: Source, { backup }: BackupChoice) {
  const { definition, names } = await readContents({ session, source, backup });
  return definition.template.volumes
    .filter(({ name, path }) => names.includes(name) && path !== firmwarePath)
    .map(({ name }) => ({ path: name, type: "folder", bytes: null, mode: null, modifiedAt: null }) as const);
}
