/** The rows of the table of acts that back data up and restore it. */
import { volumeOf } from "./blueprint.ts";
import { noteTime, removeSnapshot } from "./data-procedures.ts";
import * as expected from "./model.ts";
import { isDeployed, isSettled, type Application, type Backup, type Store } from "./model.ts";
import type { Move } from "./move.ts";
import * as operator from "./procedures.ts";

const backUpVolume = (store: Store): Move => ({
  when: isDeployed,
  worksWhile: ["drained"],
  expect(application, { period }) {
    expected.countBackup(application);
    application.newestBackups = { ...application.newestBackups, [store]: expected.cutDuring(application.data[store], period) };
  },
  run: ({ aether, before }) => aether(`volume backup create ${volumeOf(before, store)}`),
});

const restoreVolume = (store: Store, flags = ""): Move => ({
  when: (application) => isSettled(application) && store in application.newestBackups,
  expect: (application, model) => expected.restore(application, { [store]: application.newestBackups[store] }, model),
  run: ({ aether, before }) => aether(`volume restore ${volumeOf(before, store)} --yes${flags}`),
});

export const backUpApplication: Move = {
  when: isDeployed,
  worksWhile: ["drained"],
  expect: expected.backUp,
  run: ({ aether, name, model }) =>
    aether(`app backup create ${name}`, { keep: { field: "id", variable: `backup${model.period}` } }),
};

type BackupChoice = (application: Application) => Backup | undefined;

export const newestBackup: BackupChoice = ({ backups }) => backups.at(-1);
const unprovenBackup: BackupChoice = ({ backups }) => backups.find(({ isProven }) => !isProven);

export const restoreApplication = (choose: BackupChoice): Move => ({
  when: (application) => isSettled(application) && choose(application) !== undefined,
  expect(application, model) {
    const backup = choose(application)!;
    backup.isProven = true;
    expected.restore(application, backup.data, model);
    if (!operator.fitsWhole(application, backup)) application.replaced = {};
    application.hasReports ||= backup.hasReports;
  },
  run: (scene) => operator.restoreApplication(scene, scene.before, choose(scene.before)!),
});

/** The stage gets the application's database for a moment, and then its own again. */
export const fillStage = (run: Move["run"]): Move => ({
  when: (application, model) =>
    isDeployed(application) && "postgres" in application.newestBackups && isSettled(model.applications[2]),
  disturbsAll: true,
  expect: (_, model) => expected.restore(model.applications[2], { postgres: model.applications[2].data.postgres }, model),
  run,
});

export const dataActs: Readonly<Record<string, Readonly<Record<string, Move>>>> = {
  "back-up-volume": {
    postgres: backUpVolume("postgres"),
    sqlite: backUpVolume("sqlite"),
    "note-time": {
      when: (application, model) =>
        expected.shouldServe(application, "web") && "postgres" in application.newestBackups && model.away === "none",
      expect: (application, { period }) =>
        (application.notedTime = { period, content: expected.cutDuring(application.data.postgres, period) }),
      run: noteTime,
    },
    snapshot: {
      when: isDeployed,
      worksWhile: ["drained"],
      expect: (application, { period }) =>
        (application.snapshot = { period, content: expected.cutDuring(application.data.uploads, period) }),
      run: ({ aether, before, model }) =>
        aether(`volume snapshot create ${volumeOf(before, "uploads")} --name step${model.period}`),
    },
    forget: {
      when: (application) => isDeployed(application) && application.snapshot !== null,
      expect: (application) => (application.snapshot = null),
      run: (scene) => removeSnapshot(scene, "volume", volumeOf(scene.before, "uploads"), `step${scene.before.snapshot?.period}`),
    },
  },
  "restore-volume": {
    postgres: restoreVolume("postgres"),
    uploads: restoreVolume("uploads"),
    file: restoreVolume("sqlite", " --path rows.db"),
    snapshot: {
      when: (application) => isSettled(application) && application.snapshot !== null,
      expect: (application, model) => expected.restore(application, { uploads: application.snapshot!.content }, model),
      run: ({ aether, before }) =>
        aether(`volume restore ${volumeOf(before, "uploads")} --snapshot step${before.snapshot?.period} --yes`),
    },
  },
  "back-up-app": {
    all: backUpApplication,
    snapshot: {
      when: isDeployed,
      worksWhile: ["drained"],
      expect: expected.takeSnapshot,
      run: ({ aether, name, model }) => aether(`app snapshot create ${name} --name step${model.period}`),
    },
    forget: {
      when: (application) => isDeployed(application) && application.wholeSnapshot !== null,
      expect: (application) => (application.wholeSnapshot = null),
      run: (scene) => removeSnapshot(scene, "app", scene.name, `step${scene.before.wholeSnapshot?.period}`),
    },
  },
  "restore-app": {
    newest: restoreApplication(newestBackup),
    older: restoreApplication(({ backups }) => backups.at(-2)),
    unproven: restoreApplication(unprovenBackup),
    time: {
      when: (application) => isSettled(application) && application.notedTime !== null,
      expect: (application, model) => expected.restore(application, { postgres: application.notedTime!.content }, model),
      run: ({ aether, name, before }) =>
        aether(`app restore ${name}/${before.settings.databaseName} --at $time${before.notedTime?.period} --yes`),
    },
    snapshot: {
      when: (application) =>
        isSettled(application) &&
        application.wholeSnapshot !== null &&
        operator.fitsWhole(application, application.wholeSnapshot),
      expect: (application, model) => expected.restore(application, application.wholeSnapshot!.data, model),
      run: ({ aether, name, before }) => aether(`app restore ${name} --snapshot step${before.wholeSnapshot?.period} --yes`),
    },
  },
  undo: {
    restore: {
      when: (application) => isSettled(application) && Object.keys(application.replaced).length > 0,
      expect: (application, model) => expected.restore(application, application.replaced, model),
      run({ aether, name, before }) {
        const [store, another] = expected.stores.filter((each) => each in before.replaced);
        return aether(
          `${another === undefined ? `volume restore ${volumeOf(before, store!)}` : `app restore ${name}`} --undo --yes`,
        );
      },
    },
  },
};
