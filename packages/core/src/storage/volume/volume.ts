/** The noun `volume` (docs/internals/storage.md). */
import { defineNoun } from "../../kernel/noun.ts";
import { volumeEvents } from "./events.ts";
import { volumeBackup } from "./restore.ts";
import { evolveVolume, volumes } from "./state.ts";
import { volumeView } from "./view.ts";
import { replicaFailing, volumeWaits } from "./conditions.ts";
import { volumeFull } from "./usage.ts";
import { volumeRules } from "./decide.ts";
import { attachmentRules } from "./attach.ts";
import { createRule } from "./create.ts";
import { growRule } from "./grow.ts";
import { placeRule } from "./place.ts";
import { volumeRoutes } from "./routes.ts";
import { volumeDegraded } from "../drbd/conditions.ts";
import { drbdController } from "../drbd/controller.ts";
import { drbdRules } from "../drbd/decide.ts";
import { failedOver, failoverUnready } from "./failover-conditions.ts";
import { snapshotOverflowed, volumeStuck } from "./fault.ts";

export const volume = defineNoun({
  ...volumes,
  events: volumeEvents,
  commands: [...volumeRules, createRule, growRule, ...attachmentRules, placeRule, ...drbdRules],
  evolve: evolveVolume,
  routes: [volumeRoutes],
  view: volumeView,
  backup: volumeBackup,
  conditions: [
    volumeWaits,
    volumeFull,
    volumeStuck,
    snapshotOverflowed,
    volumeDegraded,
    replicaFailing,
    failoverUnready,
    failedOver,
  ],
  controller: drbdController,
});
