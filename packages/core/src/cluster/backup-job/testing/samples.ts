/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

export const samples = [
  events.BackupRequested.of("prod", { by: "operator:olga", cause: "backup trigger" }),
  events.BackupRecorded.of("prod", {
    commit: "c0ffee12".repeat(5),
    upTo: 2 ** 40,
    tookMs: 184,
    bytes: 61_234,
    things: 100_021,
    changed: 100,
    holders: ["n1", "n3"],
    note: "",
  }),
  events.BackupFailed.of("prod", { why: "no space left on the device", hint: "make room — 2 GB" }),
  events.BackupPushed.of("prod", { commit: "c0ffee12".repeat(5), remote: "https://git.example/fleet.git" }),
  events.BackupPushedAs.of("prod", {
    commit: "c0ffee12".repeat(5),
    remote: "https://git.example/fleet.git",
    as: "decade34".repeat(5),
  }),
  events.BackupPushFailed.of("prod", {
    commit: "c0ffee12".repeat(5),
    remote: "/mnt/backup.git",
    why: "it has commits that are not ours",
    hint: "aether backup push --force overwrites them",
  }),
  events.BackupArtifactsChecked.of("prod", { why: "5f3a9c1e5f3a: the quota is exceeded" }),
  events.BackupDrillRecorded.of("prod", {
    commit: "c0ffee12".repeat(5),
    sound: true,
    things: 100_021,
    tookMs: 5_300,
    why: "",
    by: "operator:olga",
  }),
];
