/** Gives the init script of Aether's system, init/system.sh, the paths that it shares with the agent. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import {
  generationFiles as files,
  generationsFolder,
  initramfsFolder,
  installedGeneration,
  packageFolders,
  partitionMount,
  sharedFolders,
  trialManagerFile,
  trialWatchdogsFolder,
} from "@aether/node/internal/host/boot/generations";
import { hardwareWatchdogs } from "./kernel.ts";

export const startWatchdogs = fillScript(embed(import.meta.url, "./init/start-watchdogs.sh"), {
  watchdogs: trialWatchdogsFolder,
  manager_file: trialManagerFile,
  watchdog_modules: hardwareWatchdogs,
});

const trialKeeper = fillScript(embed(import.meta.url, "./init/trial-keeper.sh"), {
  watchdogs: trialWatchdogsFolder,
  console_name: files.console,
  screen_name: files.screen,
});

export const renumberFunction = fillScript(embed(import.meta.url, "./init/renumber.sh"), { numbers_name: files.numbers });

export const seedFunction = fillScript(embed(import.meta.url, "./init/seed.sh"), {
  shared_folders: sharedFolders,
  is_package_folder: packageFolders.map((path) => `-path ${path}`).join(" -o "),
});

export const systemInit = fillScript(embed(import.meta.url, "./init/system.sh"), {
  initramfs: initramfsFolder,
  installed: installedGeneration,
  partition_mount: partitionMount,
  generations: generationsFolder,
  trial_keeper: trialKeeper,
  shared_folders: sharedFolders,
  package_folders: packageFolders,
  root_name: files.root,
  upper_name: files.upper,
  work_name: files.work,
  prepared_name: files.prepared,
  console_name: files.console,
  started_name: files.started,
  functions: [startWatchdogs, renumberFunction, seedFunction],
});
