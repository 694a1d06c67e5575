/**
 * What an operator may expect of the cluster, as the manual describes it. This file imports nothing, so it cannot share a mistake with the product.
 *
 * Time is counted in periods: each step is one, and the check after it is the next. Every row carries the period in which the visitor wrote it,
 * so the model can say which rows a volume holds without knowing a single one.
 */
export const stores = ["postgres", "sqlite", "uploads"] as const;
export type Store = (typeof stores)[number];
export type Service = "web" | "worker";

/** A store holds all acknowledged rows of the `whole` periods, any rows of the `partial` ones, and no others. */
export interface Content {
  readonly whole: readonly number[];
  readonly partial: readonly number[];
}
export type Data = Readonly<Record<Store, Content>>;

/** What the blueprint and the secrets say, and so what a backup of the cluster holds. */
export interface Settings {
  readonly name: string;
  readonly databaseName: string;
  readonly release: number;
  readonly instances: number;
  readonly key: number;
}

export interface Backup {
  readonly period: number;
  readonly data: Data;
  readonly hasReports: boolean;
  /** How many backups of its volumes may have followed it. */
  successors: number;
  isProven: boolean;
}

export interface Application {
  /** Its first name, which marks its rows, log lines and secrets for good. */
  readonly owner: string;
  /** Of a stage: the name at the top of its blueprint. */
  copyOf: string | null;
  /** A `removed` application has left its volumes. Of an `absent` one only backups can be left. */
  presence: "deployed" | "removed" | "absent";
  settings: Settings;
  /** A restore of the cluster has removed its secret `key`, because the backup had none. */
  isKeyRemoved: boolean;
  stopped: "nothing" | "worker" | "database" | "all";
  /** A release that was deployed while all was stopped waits for its migration. */
  isReleaseQueued: boolean;
  /** The job counts as failed until a release runs it again. */
  hasFailedMigration: boolean;
  previousRelease: number | null;
  followsGit: boolean;
  /** Whether the nightly job has run, which makes its volume. */
  hasReports: boolean;
  data: Data;
  /** Of the whole application, oldest first. */
  backups: readonly Backup[];
  /** Of each volume. A restore is a step of its timeline, so these follow it. */
  newestBackups: Partial<Data>;
  /** What a rebuild brings back. Null after a restore of only some volumes: then each comes from its own newest backup. */
  newestWhole: Data | null;
  snapshot: { readonly period: number; readonly content: Content } | null;
  /** Of the whole application. */
  wholeSnapshot: Omit<Backup, "successors" | "isProven"> | null;
  /** A time that the operator has noted, and what the database held then. */
  notedTime: { readonly period: number; readonly content: Content } | null;
  /** What the last restore has replaced. */
  replaced: Partial<Data>;
}

export interface ClusterBackup {
  readonly period: number;
  /** Of the deployed applications, by owner. */
  readonly settings: Readonly<Record<string, Settings>>;
  readonly stopped: Readonly<Record<string, Application["stopped"]>>;
  /** Of the removed applications, by owner. */
  readonly keptSettings: Readonly<Record<string, Pick<Settings, "name" | "databaseName" | "key">>>;
}

export interface Model {
  period: number;
  /** Two that the operator works on, and a stage. */
  applications: [Application, Application, Application];
  members: number;
  /** A host that was given up takes no new member. */
  lostHosts: number;
  /** At most one node is away at a time. */
  away: "none" | "drained" | "dead";
  clusterBackups: readonly ClusterBackup[];
}

/** A backup of a volume, as the cluster lists it. */
export interface ListedBackup {
  readonly id: string;
  /** A restore has made it. Retention does not count it, and removes it once others have followed. */
  readonly isAfterRestore?: boolean;
}

/** By default a volume keeps so many backups of the last 24 hours. An episode is shorter, so no other rule matters. */
const keptBackups = 10;

const noRows: Content = { whole: [], partial: [] };
const mapStores = (make: (store: Store) => Content): Data => ({
  postgres: make("postgres"),
  sqlite: make("sqlite"),
  uploads: make("uploads"),
});

export const newApplication = (owner: string): Application => ({
  owner,
  copyOf: null,
  presence: "absent",
  settings: { name: owner, databaseName: "db", release: 0, instances: 1, key: 0 },
  isKeyRemoved: false,
  stopped: "nothing",
  isReleaseQueued: false,
  hasFailedMigration: false,
  previousRelease: null,
  followsGit: false,
  hasReports: false,
  data: mapStores(() => noRows),
  backups: [],
  newestBackups: {},
  newestWhole: null,
  snapshot: null,
  wholeSnapshot: null,
  notedTime: null,
  replaced: {},
});

export const newModel = (): Model => ({
  period: 0,
  applications: [newApplication("shop"), newApplication("blog"), newApplication("staging")],
  members: 3,
  lostHosts: 0,
  away: "none",
  clusterBackups: [],
});

export const isDeployed = ({ presence }: Application): boolean => presence === "deployed";
/** No deployment waits. */
export const isSettled = (application: Application): boolean => isDeployed(application) && !application.isReleaseQueued;

export const listDeployed = (model: Model): readonly Application[] => model.applications.filter(isDeployed);

/** A copy of the model, one period later. The functions below change such a copy. */
export function nextPeriod(model: Model): Model {
  const period = model.period + 1;
  const advance = (application: Application): Application => ({
    ...application,
    backups: application.backups.map((backup) => ({ ...backup })),
    data: mapStores((store) => ({ ...application.data[store], whole: [...application.data[store].whole, period] })),
  });
  const [first, second, stage] = model.applications;
  return { ...model, period, applications: [advance(first), advance(second), advance(stage)] };
}

/** Data that is copied or replaced at some moment of a period has only some rows of that period. */
export const cutDuring = ({ whole, partial }: Content, period: number): Content => ({
  whole: whole.filter((each) => each !== period),
  partial: [...partial, period],
});

export function change(application: Application, settings: Partial<Settings>): void {
  application.settings = { ...application.settings, ...settings };
}

export function release(application: Application, { period }: Model): void {
  application.previousRelease = application.presence === "deployed" ? application.settings.release : null;
  application.presence = "deployed";
  application.isKeyRemoved = false;
  application.isReleaseQueued = application.stopped === "all";
  if (!application.isReleaseQueued) application.hasFailedMigration = false;
  change(application, { release: period });
}

export function remove(application: Application): void {
  application.presence = "removed";
  application.stopped = "nothing";
  application.isReleaseQueued = false;
  application.hasFailedMigration = false;
  application.followsGit = false;
}

/** Its backups stay, also those from before a rename. */
export function purge(application: Application): void {
  remove(application);
  application.presence = "absent";
  application.hasReports = false;
  application.data = mapStores(() => noRows);
  application.snapshot = null;
  application.wholeSnapshot = null;
  application.notedTime = null;
  application.replaced = {};
}

export function backUp(application: Application, { period }: Model): void {
  const data = mapStores((store) => cutDuring(application.data[store], period));
  countBackup(application);
  const backup = { period, data, hasReports: application.hasReports, successors: 0, isProven: false };
  application.backups = [...application.backups.filter(isRecent), backup];
  application.newestBackups = data;
  application.newestWhole = data;
}

const isRecent = ({ successors }: Backup): boolean => successors < keptBackups;

/** Any backup of one of its volumes brings the application's backups nearer to their end. The last of them always stays. */
export function countBackup(application: Application): void {
  for (const backup of application.backups) backup.successors += 1;
  application.backups = application.backups.filter((backup, index, all) => isRecent(backup) || index === all.length - 1);
}

/** The ids of the backups that are no longer listed, although retention keeps them. Both lists are oldest first. */
export function listLostBackups(before: readonly ListedBackup[], now: readonly ListedBackup[]): readonly string[] {
  const idsOf = (backups: readonly ListedBackup[]) => backups.filter((each) => each.isAfterRestore !== true).map(({ id }) => id);
  const kept = [...new Set([...idsOf(before), ...idsOf(now)])].slice(-keptBackups);
  return kept.filter((id) => !idsOf(now).includes(id));
}

export function takeSnapshot(application: Application, { period }: Model): void {
  const data = mapStores((store) => cutDuring(application.data[store], period));
  application.wholeSnapshot = { period, data, hasReports: application.hasReports };
}

export function restore(application: Application, source: Partial<Data>, { period }: Model): void {
  application.replaced = {};
  for (const store of stores) {
    const content = source[store];
    if (content === undefined) continue;
    application.replaced = { ...application.replaced, [store]: cutDuring(application.data[store], period) };
    application.data = { ...application.data, [store]: cutDuring(content, period) };
    if (store in application.newestBackups)
      application.newestBackups = { ...application.newestBackups, [store]: application.data[store] };
  }
  application.newestWhole = stores.every((store) => store in source) ? application.data : null;
}

/** Replaced data does not follow a volume to another node. */
export function forgetReplaced(model: Model): void {
  for (const application of model.applications) application.replaced = {};
}

/** All applications go back to the data that `choose` names. What lay beside their volumes may be gone. */
export function restoreAfterLoss(model: Model, choose: (application: Application) => Partial<Data>): void {
  for (const application of listDeployed(model)) {
    restore(application, choose(application), model);
    application.snapshot = null;
    application.wholeSnapshot = null;
    application.notedTime = null;
  }
  forgetReplaced(model);
}

/** A database replays its log, which may lack the last minute. The model has no clock, so only the rows of its backup are certain. */
const replayed = (backup: Content, { whole, partial }: Content): Content => ({
  whole: whole.filter((period) => backup.whole.includes(period)),
  partial: [...partial, ...whole.filter((period) => !backup.whole.includes(period))],
});

/** The new cluster has no history, and an odd size. */
export function rebuildCluster(model: Model): void {
  restoreAfterLoss(model, ({ newestWhole, newestBackups, data }) => ({
    ...(newestWhole ?? newestBackups),
    postgres: replayed(newestBackups.postgres ?? noRows, data.postgres),
  }));
  model.clusterBackups = [];
  model.lostHosts = 0;
  if (model.members % 2 === 0) model.members -= 1;
  for (const application of model.applications) {
    application.previousRelease = null;
    application.followsGit = false;
  }
}

export function backUpCluster(model: Model): void {
  const settings = Object.fromEntries(listDeployed(model).map((application) => [application.owner, application.settings]));
  const stopped = Object.fromEntries(listDeployed(model).map((application) => [application.owner, application.stopped]));
  const removed = model.applications.filter(({ presence }) => presence === "removed");
  const keptSettings = Object.fromEntries(removed.map((application) => [application.owner, application.settings]));
  model.clusterBackups = [...model.clusterBackups, { period: model.period, settings, stopped, keptSettings }];
}

/** A restore stops what the backup has as stopped, and starts nothing. Null if that is worker and database, which the model cannot express. */
export function stoppedAfter(backup: ClusterBackup, { owner, stopped }: Application): Application["stopped"] | null {
  const earlier = backup.stopped[owner] ?? "nothing";
  if (earlier === "nothing" || earlier === stopped || stopped === "all") return stopped;
  return stopped === "nothing" || earlier === "all" ? earlier : null;
}

/**
 * An application that was deleted since returns without data, so the operator needs a backup of its volumes. One whose place another has
 * taken would be a fourth, which the model cannot express.
 */
export function canRestoreCluster({ applications }: Model, backup: ClusterBackup): boolean {
  const canReturn = (owner: string): boolean =>
    applications.some((each) => each.owner === owner && (each.presence !== "absent" || each.backups.length > 0));
  return Object.keys(backup.settings).every(canReturn) && applications.every((each) => stoppedAfter(backup, each) !== null);
}

/** The operator restores the last backup of an application that has returned without its volumes. */
function refill(application: Application, model: Model): void {
  const { data, hasReports } = application.backups.at(-1)!;
  restore(application, data, model);
  application.hasReports = hasReports;
  application.replaced = {};
}

/** It changes no data, and brings no deleted volume back. */
export function restoreCluster(model: Model, backup: ClusterBackup): void {
  for (const application of model.applications) {
    const settings = backup.settings[application.owner];
    application.previousRelease = null;
    application.followsGit = false;
    if (settings !== undefined) {
      const hasOtherRelease = isDeployed(application) && application.settings.release !== settings.release;
      if (application.presence === "absent") refill(application, model);
      // The secrets of a removed application's volumes keep their values.
      const keepsKey = application.presence === "removed" && !application.isKeyRemoved;
      application.settings = keepsKey ? { ...settings, key: application.settings.key } : settings;
      application.presence = "deployed";
      application.isKeyRemoved = false;
      application.stopped = stoppedAfter(backup, application)!;
      // Web returns to its release by a deployment, which waits for the database.
      application.isReleaseQueued = hasOtherRelease && application.stopped === "database";
    } else if (application.presence === "deployed") {
      remove(application);
      const earlier = backup.keptSettings[application.owner];
      application.isKeyRemoved = earlier === undefined;
      if (earlier !== undefined) change(application, { key: earlier.key });
    }
    if (application.presence === "absent") continue;
    // The volumes of a removed application get their old names back too.
    const kept = backup.keptSettings[application.owner] ?? application.settings;
    change(application, { name: kept.name, databaseName: kept.databaseName });
  }
}

export function shouldServe({ presence, stopped }: Application, service: Service): boolean {
  if (presence !== "deployed" || stopped === "all") return false;
  return stopped !== (service === "web" ? "database" : "worker");
}

export const formatRow = (owner: string, period: number, serial: number): string => `${owner}.${period}.${serial}`;
export const formatKey = ({ owner, settings }: Application): string => `${owner}-key-${settings.key}`;

/** A write that got no answer may be there or not. */
export function compareRows(owner: string, content: Content, acknowledged: readonly string[], shown: readonly string[]) {
  const isIn = (periods: readonly number[], row: string): boolean => periods.includes(Number(row.split(".")[1]));
  const allowed = [...content.whole, ...content.partial];
  return {
    foreign: shown.filter((row) => !row.startsWith(`${owner}.`)),
    lost: acknowledged.filter((row) => isIn(content.whole, row) && !shown.includes(row)),
    surplus: acknowledged.filter((row) => !isIn(allowed, row) && shown.includes(row)),
  };
}
