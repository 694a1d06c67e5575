import type { RestorePlan } from "@aether/core/internal/storage/backup/shapes";
import type { Backup, JobTask } from "@aether/core/internal/storage/job/shapes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { readVolume } from "../../base/placement/volumes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText, parseMoment } from "../../base/terminal/moment.ts";
import { checkedSnapshot, checkedVolume, listBackups, readCatalog, runJob, withBackups, type Session } from "./backup-api.ts";
import { backupText, warningsOf } from "./backup-text.ts";

interface Choice {
  readonly task: JobTask;
  readonly what: string;
}

/** `aether volume restore ID`. */
export const run = withBackups(async (session) => {
  const { api, call, shell } = session;
  const id = checkedVolume(call.arg("volume"));
  refuseMixedSources(session);
  const { task, what } = await chooseSource(session, id);
  const volume = await readVolume(api, id);
  const { restorePlan } = await readCatalog(api, id);
  if (restorePlan !== undefined) shell.err(`${planText(id, restorePlan, volume, call.text("node"))}\n`);
  await confirmByName(shell, `this replaces the data of ${id} with ${what}${consequenceText(volume)}`, id, call.switched("yes"));
  const { outcome } = await runJob(session, id, task, ({ node }) => `${id} on ${node} is restored from ${what}`);
  if (outcome.kept?.whyNot !== undefined) shell.err(`warning: the replaced data is not kept: ${outcome.kept.whyNot}\n`);
  else if (outcome.kept?.volumes.includes(id) === true)
    shell.err(`to undo this within a day: aether volume restore ${id} --undo\n`);
});

function refuseMixedSources({ call }: Session): void {
  const isOwnCopy = call.switched("undo") || call.text("snapshot") !== undefined;
  const texts = ["snapshot", "backup", "at", ...(isOwnCopy ? ["from-volume", "node"] : [])];
  const given = [...(call.switched("undo") ? ["undo"] : []), ...texts.filter((flag) => call.text(flag) !== undefined)];
  if (given.length > 1) throw usage(`--${given[0]} and --${given[1]} do not go together`, "see: aether volume restore --help");
}

function planText(id: string, plan: RestorePlan, volume: VolumeShown | undefined, node: string | undefined): string {
  const staysBehind = volume !== undefined && node !== undefined && node !== volume.node && !isShared(volume.driver);
  const whyNotKept = staysBehind ? `${volume.node} sets it aside` : plan.whyNotKept;
  const fate = whyNotKept === null ? "is kept for a day, while there is room" : `cannot be brought back by --undo: ${whyNotKept}`;
  return `the present data of ${id} (${plan.replaces}) ${fate}`;
}

const consequenceText = (volume: VolumeShown | undefined): string =>
  volume?.inUse === true ? ", and restarts its instance" : "";

function chooseSource(session: Session, id: string): Promise<Choice> {
  const snapshot = session.call.text("snapshot");
  if (session.call.switched("undo")) return chooseKeptData(session, id);
  return snapshot === undefined ? chooseBackup(session, id) : chooseSnapshot(session, id, snapshot);
}

async function chooseKeptData({ api }: Session, id: string): Promise<Choice> {
  const found = (await readCatalog(api, id)).snapshots.findLast(({ keptUntil }) => keptUntil !== undefined);
  if (found === undefined)
    throw new Failure(
      exit.notFound,
      `${id} has no data that a restore has replaced; that is kept for a day while there is room, and stays behind when the volume moves`,
      `for its backups and snapshots: aether volume backup list ${id}`,
    );
  return { task: { kind: "rollback", name: found.name }, what: `what it held until ${momentText(found.at)}` };
}

async function chooseSnapshot({ api }: Session, id: string, name: string): Promise<Choice> {
  const found = (await readCatalog(api, id)).snapshots.find((each) => each.name === checkedSnapshot(name));
  if (found === undefined)
    throw new Failure(exit.notFound, `${id} has no snapshot ${JSON.stringify(name)}`, `see: aether volume backup list ${id}`);
  return { task: { kind: "rollback", name }, what: `snapshot ${name} of ${momentText(found.at)}` };
}

/** The job names one backup, so that a later one cannot take the place of the one that was confirmed. */
async function chooseBackup(session: Session, id: string): Promise<Choice> {
  const { api, call } = session;
  const from = checkedVolume(call.text("from-volume") ?? id);
  const named = call.text("backup")?.toLowerCase();
  const at = call.text("at");
  const node = call.text("node");
  const until = at === undefined ? Infinity : parseMoment(at, Date.now());
  if (until === null) throw usage(`${JSON.stringify(at)} is no time`, "for example: --at '2026-11-21 12:00', or --at '2h ago'");
  if (named !== undefined && !/^[0-9a-f]{8,64}$/.test(named))
    throw usage(`${JSON.stringify(named.slice(0, 70))} is no id of a backup`, `see: aether volume backup list ${id}`);
  const pick = (backups: readonly Backup[] = []) => backups.findLast((each) => named?.startsWith(each.id) ?? each.at <= until);
  const choice = (backup: string, text: string): Choice => ({
    task: { kind: "restore", from, backup, ...(node !== undefined && { node }) },
    what: `${from === id ? "" : `${from}'s `}backup ${text}`,
  });
  const catalog = await readCatalog(api, id);
  session.shell.err(warningsOf(catalog));
  const known = pick(from === id ? catalog.backups : []);
  // The catalog lists only the newest backups. A named one that it lacks is passed on, for the node to find in the repository.
  if (named !== undefined) return choice(named, known === undefined ? named : backupText(known));
  if (known !== undefined) return choice(known.id, backupText(known));
  const { backups, others = [] } = await listBackups(session, id, from);
  const found = pick(backups);
  if (found !== undefined) return choice(found.id, backupText(found));
  const hint =
    others.length > 0 ? `it has some of ${others.join(", ")}; name one with --from-volume` : `see: aether volume show ${id}`;
  throw new Failure(exit.notFound, `the repository has no backup of ${from}${at === undefined ? "" : " that old"}`, hint);
}
