import { consentToLoss } from "@aether/core/internal/storage/backup/restore-consent";
import type { RestorePlan } from "@aether/core/internal/storage/backup/shapes";
import type { JobTask, Outcome } from "@aether/core/internal/storage/job/shapes";
import { isPartial } from "@aether/core/internal/storage/job/state";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { readVolume } from "../../base/placement/volumes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { checkedSnapshot, checkedVolume, readCatalog, readUndo, runJob, withBackups, type Session } from "./api.ts";
import { checkedPath } from "./stream.ts";
import { chooseBackup } from "./choose.ts";
import { restoreAllHere } from "./download.ts";
import { printable } from "../../base/terminal/printable.ts";
import { formatRestoredSecrets } from "./secrets-text.ts";
import { pathsMax } from "@aether/core/internal/storage/job/limits";
import { prepareWait } from "./await-users.ts";
import { fateText, formatPlannedSecrets } from "@aether/core/internal/storage/backup/sets/plan-text";

interface Choice {
  readonly task: JobTask;
  readonly what: string;
  /** When the data was the volume's, if that is known. */
  readonly at?: number | undefined;
}

/** `aether volume restore ID`. */
export const run = withBackups(restoreVolume);

export async function restoreVolume(session: Session): Promise<void> {
  const { api, call, shell } = session;
  const id = checkedVolume(call.arg("volume"));
  refuseMixedSources(session);
  const paths = [...new Set(call.texts("path").map(checkedPath))];
  const to = call.text("to");
  if (to !== undefined) return await restoreAllHere(session, id, paths, to);
  checkPaths(paths);
  const { task, what, at } = await chooseSource(session, id, paths);
  const path = paths.join(", ");
  const volume = await readVolume(api, id);
  const { restorePlan } = await readCatalog(api, id);
  const targetNode = "node" in task ? task.node : undefined;
  if (restorePlan !== undefined) shell.err(`${planText(id, restorePlan, volume, targetNode)}\n`);
  if (task.kind === "restore" && restorePlan?.excluded !== undefined)
    shell.err(`backups leave out ${printable(restorePlan.excluded.join(", "))}; what this backup has left out stays as it is\n`);
  if (!isPartial(task)) shell.err(formatPlannedSecrets([restorePlan], at));
  const subject = path === "" ? `the data of ${id}` : `${path} in ${id}`;
  await confirmByName(shell, `this replaces ${subject} with ${what}${consequenceText(volume)}`, id, call.switched("yes"));
  const awaitInstances = await prepareWait(session, [id]);
  const { outcome } = await runJob(
    session,
    id,
    task,
    ({ node }) => `${path && `${path} in `}${id} on ${node} is restored from ${what}`,
    consentToLoss([{ volume: id, restorePlan }]),
  );
  shell.err(excludedText(outcome));
  if (outcome.kept?.whyNot !== undefined) shell.err(`warning: the replaced data is not kept: ${outcome.kept.whyNot}\n`);
  else if (outcome.kept?.volumes.includes(id) === true)
    shell.err(`to undo this within a day: aether volume restore ${id} --undo\n`);
  shell.err(formatRestoredSecrets([outcome]));
  await awaitInstances();
}

function checkPaths(paths: readonly string[]): void {
  // A script's empty variable must not turn the restore of one path into that of the whole volume.
  if (paths.includes("")) throw usage("--path names the whole volume", "for that, leave out --path");
  if (paths.length > pathsMax) throw usage(`a restore takes at most ${pathsMax} paths`, "name the folder that holds them");
}

function excludedText({ excluded: { kept = [], missing = [] } = { kept: [], missing: [] } }: Outcome): string {
  const lines = [
    ...kept.map((folder) => `note: the backup has left out ${printable(folder)}, which stays as it was`),
    ...missing.map((folder) => `warning: the backup has left out ${printable(folder)}, and the volume does not have it now`),
  ];
  return lines.map((line) => `${line}\n`).join("");
}

function refuseMixedSources({ call }: Session): void {
  const ofFiles = ["path", "to"].find((flag) => call.text(flag) !== undefined);
  if (ofFiles !== undefined && call.text("node") !== undefined)
    throw usage(`--${ofFiles} and --node do not go together`, "see: aether volume restore --help");
  if (call.text("to") !== undefined && call.switched("detach"))
    throw usage("--to and --detach do not go together", "see: aether volume restore --help");
  const isOwnCopy = call.switched("undo") || call.text("snapshot") !== undefined || call.text("aside") !== undefined;
  const texts = ["snapshot", "aside", "backup", "at", ...(isOwnCopy ? ["from-volume", "node", "path", "to"] : [])];
  const given = [...(call.switched("undo") ? ["undo"] : []), ...texts.filter((flag) => call.text(flag) !== undefined)];
  if (given.length > 1) throw usage(`--${given[0]} and --${given[1]} do not go together`, "see: aether volume restore --help");
}

function planText(id: string, plan: RestorePlan, volume: VolumeShown | undefined, node: string | undefined): string {
  const staysBehind = volume !== undefined && node !== undefined && node !== volume.node && !isShared(volume.driver);
  const fate = staysBehind && plan.staysOn === undefined ? `is set aside on ${volume.node}` : fateText(plan);
  return `the present data of ${id} (${plan.replaces}) ${fate}`;
}

function consequenceText(volume: VolumeShown | undefined): string {
  if (volume?.inUse !== true) return "";
  return volume.users === undefined ? ", and restarts its instance" : `, and restarts its users: ${volume.users.join(", ")}`;
}

async function chooseSource(session: Session, id: string, [path, ...morePaths]: readonly string[]): Promise<Choice> {
  const aside = session.call.text("aside");
  if (aside !== undefined) return chooseSetAside(session, id, aside);
  const snapshot = session.call.text("snapshot");
  if (session.call.switched("undo")) return chooseKeptData(session, id);
  if (snapshot !== undefined) return chooseSnapshot(session, id, snapshot);
  const { from, backup, what, at } = await chooseBackup(session, id);
  const node = session.call.text("node");
  const paths = { ...(path !== undefined && { path }), ...(morePaths.length > 0 && { morePaths }) };
  return { task: { kind: "restore", from, backup, ...(node !== undefined && { node }), ...paths }, what, at };
}

async function chooseKeptData({ api }: Session, id: string): Promise<Choice> {
  const found = await readUndo(api, id);
  if (found === undefined)
    throw new Failure(
      exit.notFound,
      `${id} has no data that a restore has replaced; that is kept for a day while there is room, or on its former node once that answers`,
      `for its backups and snapshots: aether volume backup list ${id}`,
    );
  return { task: found.task, what: `what it held until ${momentText(found.at)}` };
}

async function chooseSnapshot({ api }: Session, id: string, name: string): Promise<Choice> {
  const found = (await readCatalog(api, id)).snapshots.find((each) => each.name === checkedSnapshot(name));
  if (found === undefined)
    throw new Failure(exit.notFound, `${id} has no snapshot ${JSON.stringify(name)}`, `see: aether volume backup list ${id}`);
  return { task: { kind: "rollback", name }, what: `snapshot ${name} of ${momentText(found.at)}`, at: found.at };
}

async function chooseSetAside({ api }: Session, id: string, named: string): Promise<Choice> {
  const found = (await readCatalog(api, id)).setAside?.find((each) => each.id === named);
  if (found === undefined)
    throw new Failure(
      exit.notFound,
      `${id} has no data ${JSON.stringify(named)} that is set aside`,
      `see: aether volume backup list ${id}`,
    );
  const { node, time, at } = found;
  return { task: { kind: "reclaim", node, time }, what: `what ${node} set aside at ${momentText(at)}` };
}
