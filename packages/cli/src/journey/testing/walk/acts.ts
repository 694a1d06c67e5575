/** The table of acts. Coverage counts pairs of acts; each act has one or more moves. See docs/internals/testing/walk.md. */
import { volumeOf } from "./blueprint.ts";
import { followMovedTag, serveComposeProject, importValues } from "./compose-procedures.ts";
import { backUpApplication, dataActs, fillStage, newestBackup, restoreApplication } from "./data-acts.ts";
import {
  changePassword,
  deleteFileInVolume,
  fillStageAndUndo,
  fillStageElsewhere,
  makeMaskedCopy,
  verifyApplication,
  verifyVolume,
} from "./data-procedures.ts";
import { attachNewComputer, changeAddress } from "./loss-procedures.ts";
import * as expected from "./model.ts";
import { type Application, type Model, type Store, isDeployed, isSettled } from "./model.ts";
import { interrupted, overlapping, type Move } from "./move.ts";
import { plantedFaults } from "./planted-faults.ts";
import * as operator from "./procedures.ts";
import { killAsRehearsed } from "./rehearsal.ts";
import { membersMax } from "./site.ts";
import { deployByAssistant, deployByPipeline, deployByProposal, rebuildWithPipeline } from "./team-procedures.ts";

const always = (): boolean => true;
const isWebUp = (application: Application): boolean => expected.shouldServe(application, "web");
const isAllSettled = (model: Model): boolean => expected.listDeployed(model).every(isSettled);
const forgetReplaced = (_: Application, model: Model): void => expected.forgetReplaced(model);
const anyAbsence = ["drained", "dead"] as const;

const deploy: Move = { when: isWebUp, expect: expected.release, run: operator.deploy };

const deployWithoutGit: Move = { ...deploy, when: (application) => isWebUp(application) && !application.followsGit };

const deployBad = (fault: "web" | "migrate"): Move => ({
  when: isWebUp,
  expect(application) {
    // The manual does not say whether a rollback after a failed release goes back further.
    application.previousRelease = null;
    application.hasFailedMigration = fault === "migrate";
  },
  run: (scene) => operator.deploy(scene, { fault }),
});

const scale: Move = {
  when: isSettled,
  expect: (application) => expected.change(application, { instances: application.settings.instances === 1 ? 2 : 1 }),
  run: ({ aether, name, after }) => aether(`app scale ${name}/web --instances ${after.settings.instances}`),
};

const stop = (what: "worker" | "database" | "all"): Move => ({
  when: (application) => isSettled(application) && (application.stopped === "nothing" || what === "all"),
  expect: (application) => (application.stopped = what),
  run({ aether, name, before }) {
    const targets = { all: name, worker: `${name}/worker`, database: `${name}/${before.settings.databaseName}` };
    return aether(`app stop ${targets[what]}`);
  },
});

const start: Move = {
  when: (application) => isDeployed(application) && application.stopped !== "nothing",
  expect(application) {
    // A restored release runs no migration.
    if (application.isReleaseQueued && application.stopped === "all") application.hasFailedMigration = false;
    application.stopped = "nothing";
    application.isReleaseQueued = false;
  },
  run: ({ aether, name }) => aether(`app start ${name}`),
};

const changeSecret: Move = {
  when: isDeployed,
  expect: (application, { period }) => expected.change(application, { key: period }),
  run: (scene) => operator.setKey(scene, scene.after),
};

const rename = (setting: "name" | "databaseName", prefix: string): Move => ({
  when: isDeployed,
  worksWhile: anyAbsence,
  expect(application, { period }) {
    application.followsGit = false;
    expected.change(application, { [setting]: `${prefix}${period}` });
  },
  async run(scene) {
    const { aether, name, before, after } = scene;
    await operator.leaveGit(scene);
    await aether(
      `app rename ${setting === "name" ? name : `${name}/${before.settings.databaseName}`} ${after.settings[setting]}`,
    );
  },
});

const restoreCluster = (index: number): Move => ({
  when(_, model) {
    const backup = model.clusterBackups.at(index);
    return backup !== undefined && isAllSettled(model) && expected.canRestoreCluster(model, backup);
  },
  disturbsAll: true,
  expect: (_, model) => expected.restoreCluster(model, model.clusterBackups.at(index)!),
  run: (scene) => operator.restoreCluster(scene, scene.model.clusterBackups.at(index)!),
});

const migrate = (store: Store): Move => ({
  when: isDeployed,
  expect: (application) => (application.replaced = {}),
  run: (scene) => operator.migrate(scene, ({ fullName }) => fullName === volumeOf(scene.before, store)),
});

const switchOver: Move = {
  when: (application, model) => model.away === "none" && deployWithoutGit.when(application, model),
  expect(application, model) {
    expected.release(application, model);
    application.replaced = {};
    application.snapshot = null;
    application.wholeSnapshot = null;
    // Its second deployment changes only the database.
    application.previousRelease = null;
  },
  isSlow: true,
  run: operator.switchOver,
};

const drain = (store: Store): Move => ({
  when: (_, { away }) => away === "none",
  disturbsAll: true,
  expect: (_, model) => (model.away = "drained"),
  async run({ aether, nodes, before }) {
    const name = await nodes.findHome(volumeOf(before, store));
    nodes.away = { name, how: "drained" };
    await aether(`node drain ${name} --keep-volumes --yes`);
  },
});

const drainWithVolumes: Move = {
  when: (_, { away }) => away === "none",
  disturbsAll: true,
  expect(_, model) {
    model.away = "drained";
    expected.forgetReplaced(model);
  },
  run: async (scene) => operator.drainWithVolumes(scene, await operator.findDatabaseNode(scene)),
};

const killNode = (store: Store): Move => ({
  when: (_, { away }) => away === "none",
  disturbsAll: true,
  expect: (_, model) => (model.away = "dead"),
  run: async (scene) => killAsRehearsed(scene, await scene.nodes.findHome(volumeOf(scene.before, store))),
});

const addNode: Move = {
  when: (_, { members, lostHosts }) => members + lostHosts < membersMax,
  expect: (_, model) => (model.members += 1),
  run: (scene) => operator.scaleMembers(scene, scene.model.members),
};

const killLeader: Move = { when: always, run: operator.killLeader };

/** Whether the loss of any node leaves no volume without a backup. */
function isBackedUp(application: Application): boolean {
  const newest = application.backups.at(-1);
  return application.presence === "absent" || (isSettled(application) && newest?.hasReports === application.hasReports);
}

const replaceDeadNode = (giveUp: (node: string) => string): Move => ({
  when: (application, model) => model.away === "dead" && addNode.when(application, model) && model.applications.every(isBackedUp),
  worksWhile: ["dead"],
  disturbsAll: true,
  expect(_, model) {
    model.away = "none";
    model.lostHosts += 1;
    expected.restoreAfterLoss(model, ({ backups }) => backups.at(-1)!.data);
  },
  run: (scene) => operator.replaceDeadNode(scene, giveUp),
});

const rebuild: Move = {
  when: (_, model) => model.applications.every(isBackedUp),
  site: "local",
  isSlow: true,
  disturbsAll: true,
  expect: (_, model) => expected.rebuildCluster(model),
  run: rebuildWithPipeline,
};

export const acts: Readonly<Record<string, Readonly<Record<string, Move>>>> = {
  create: {
    same: {
      when: (application) => !isDeployed(application),
      expect: expected.release,
      run: (scene) => operator.create(scene, scene.after),
    },
    other: {
      when: ({ presence }) => presence === "absent",
      expect(application, model) {
        Object.assign(application, expected.newApplication(`wiki${model.period}`));
        expected.release(application, model);
      },
      run: (scene) => operator.create(scene, scene.after),
    },
  },
  deploy: {
    plain: {
      ...deploy,
      when: (application) =>
        isWebUp(application) || (isSettled(application) && application.stopped === "all" && !application.followsGit),
    },
    unsized: { ...deployWithoutGit, run: (scene) => operator.deploy(scene, { isUnsized: true }) },
    proposed: { ...deployWithoutGit, run: deployByProposal },
    assistant: { ...deployWithoutGit, site: "local", run: deployByAssistant },
    pipeline: { ...deployWithoutGit, site: "local", run: deployByPipeline },
    canary: {
      ...deployWithoutGit,
      async run(scene) {
        await scene.aether(`deploy ${operator.writeBlueprint(scene, scene.after, { isCanary: true })}`);
        await scene.aether(`app promote ${scene.name}/web --full --wait`);
      },
    },
  },
  "deploy-bad": { crash: deployBad("web"), migration: deployBad("migrate") },
  "roll-back": {
    application: {
      when: (application) => isWebUp(application) && application.previousRelease !== null,
      expect(application) {
        expected.change(application, { release: application.previousRelease! });
        application.previousRelease = null;
      },
      run: ({ aether, name }) => aether(`app rollback ${name}`),
    },
  },
  scale: { web: scale },
  stop: { all: stop("all"), worker: stop("worker"), database: stop("database") },
  start: {
    all: start,
    instance: {
      ...start,
      when: (application) => isDeployed(application) && application.stopped === "all",
      async run({ aether, name, before }) {
        await aether(`app start ${name}/${before.settings.databaseName} --detach`);
        await aether(`workload start ${name}/web.0`);
        await aether(`app start ${name}`);
      },
    },
  },
  restart: {
    all: {
      when: (application) => isDeployed(application) && application.stopped === "nothing",
      run: ({ aether, name }) => aether(`app restart ${name}`),
    },
    web: { when: isWebUp, run: ({ aether, name }) => aether(`app restart ${name}/web`) },
  },
  "run-job": {
    nightly: {
      when: (application) => isDeployed(application) && application.stopped !== "all",
      expect: (application) => (application.hasReports = true),
      run: ({ aether, name }) => aether(`workload restart ${name}/nightly`),
    },
  },
  rename: { application: rename("name", "store"), database: rename("databaseName", "db") },
  stage: {
    copy: {
      when: (application, model) => isDeployed(application) && model.applications[2].presence === "absent",
      expect(application, model) {
        model.applications[2] = { ...expected.newApplication(`staging${model.period}`), copyOf: application.settings.name };
        expected.release(model.applications[2], model);
      },
      run: (scene) => operator.create(scene, scene.model.applications[2]),
    },
    fill: fillStage(fillStageAndUndo),
    "fill-elsewhere": { ...fillStage(fillStageElsewhere), isSlow: true },
    purge: {
      when: (_, model) => model.applications[2].presence !== "absent",
      expect: (_, model) => expected.purge(model.applications[2]),
      run: (scene) => operator.purge(scene, scene.modelBefore.applications[2]),
    },
  },
  remove: {
    keep: {
      when: isDeployed,
      expect: expected.remove,
      run: (scene) => operator.leaveGit(scene).then(() => scene.aether(`app remove ${scene.name} --yes`)),
    },
    purge: {
      when: ({ presence }) => presence !== "absent",
      expect: expected.purge,
      run: (scene) => operator.leaveGit(scene).then(() => operator.purge(scene, scene.before)),
    },
  },
  "change-secret": { key: changeSecret, password: { when: isSettled, run: changePassword } },
  git: {
    "take-over": {
      when: (application) => isWebUp(application) && !application.followsGit,
      expect(application, model) {
        application.followsGit = true;
        expected.release(application, model);
      },
      run: operator.deploy,
    },
    leave: {
      when: ({ followsGit }) => followsGit,
      worksWhile: anyAbsence,
      expect: (application) => (application.followsGit = false),
      run: operator.leaveGit,
    },
  },
  ...dataActs,
  "back-up-cluster": {
    now: {
      when: (_, model) => isAllSettled(model),
      worksWhile: anyAbsence,
      expect: (_, model) => expected.backUpCluster(model),
      run: ({ aether, model }) => aether("backup create", { keep: { field: "commit", variable: `commit${model.period}` } }),
    },
  },
  "restore-cluster": { newest: restoreCluster(-1), oldest: restoreCluster(0), rebuild },
  drill: {
    cluster: {
      when: (_, { clusterBackups }) => clusterBackups.length > 0,
      worksWhile: anyAbsence,
      run: ({ aether }) => aether("backup drill"),
    },
    application: { when: (application) => isDeployed(application) && application.backups.length > 0, run: verifyApplication },
    volume: { when: (application) => isDeployed(application) && "sqlite" in application.newestBackups, run: verifyVolume },
    copy: {
      when: (application, { away }) => away === "none" && isSettled(application) && expected.shouldServe(application, "web"),
      run: makeMaskedCopy,
    },
    export: { when: always, run: operator.compareExport },
    secret: { when: isSettled, run: operator.readKey },
    files: { when: isSettled, run: deleteFileInVolume },
    protect: { when: always, run: operator.protectAgain },
    attach: { when: always, site: "hosts", run: attachNewComputer },
    compose: { when: always, site: "hosts", run: serveComposeProject },
    "import-values": { when: always, run: importValues },
    images: { when: always, site: "local", run: followMovedTag },
    disk: { when: isDeployed, run: operator.findDatabaseOnDisk },
    "set-address": { when: always, site: "hosts", isSlow: true, disturbsAll: true, run: changeAddress },
    ...plantedFaults,
  },
  migrate: { postgres: migrate("postgres"), uploads: migrate("uploads"), standby: switchOver },
  drain: { database: drain("postgres"), worker: drain("uploads"), volumes: drainWithVolumes },
  "kill-node": { database: killNode("postgres"), worker: killNode("uploads") },
  "bring-back": { node: { when: (_, { away }) => away !== "none", run: ({ nodes }) => nodes.bringBack() } },
  "add-node": { member: addNode },
  "shut-down": {
    member: {
      when: (_, { members }) => members > 3,
      disturbsAll: true,
      expect(_, model) {
        model.members -= 1;
        expected.forgetReplaced(model);
      },
      run: async (scene) => operator.shutDown(scene, await operator.findDatabaseNode(scene)),
    },
  },
  "replace-node": {
    living: { when: addNode.when, disturbsAll: true, expect: forgetReplaced, run: operator.replaceNode },
    dead: replaceDeadNode((node) => `fence confirm ${node} --reason unplugged`),
    recovered: replaceDeadNode((node) => `node recover ${node} --yes`),
  },
  "kill-leader": { member: killLeader },
  interrupt: {
    deploy: interrupted(deploy),
    stop: interrupted(stop("all")),
    // The first attempt may have gone through too. It then counts as a further backup, or takes the place of the replaced data.
    backup: interrupted(backUpApplication, expected.countBackup),
    restore: interrupted(restoreApplication(newestBackup), forgetReplaced),
    "add-node": interrupted(addNode),
  },
  overlap: {
    "deploy+backup": overlapping(deploy, backUpApplication),
    "deploy+secret": overlapping(deploy, changeSecret),
    "deploy+leader": overlapping(deploy, killLeader),
    "backup+migrate": overlapping(backUpApplication, migrate("postgres")),
    "backup+leader": overlapping(backUpApplication, killLeader),
    "restore+scale": overlapping(restoreApplication(newestBackup), scale),
    "restore+leader": overlapping(restoreApplication(newestBackup), killLeader),
    "migrate+deploy": overlapping(migrate("uploads"), deploy),
  },
};
