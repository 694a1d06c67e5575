/** The nouns of a rotation. They are in no backup: a restore must not change which CA counts. */
import { defineNoun } from "../../kernel/noun.ts";
import { rotationController } from "./controller.ts";
import { receiptRules, rotationRules } from "./decide.ts";
import { rotationEvents, RotationReceiptRecorded } from "./events.ts";
import { rotationRoutes } from "./routes.ts";
import { evolveReceipt, evolveRotation, rotationReceipts, rotations } from "./state.ts";

export const rotation = defineNoun({
  ...rotations,
  events: rotationEvents,
  commands: rotationRules,
  evolve: evolveRotation,
  controller: rotationController,
  routes: [rotationRoutes],
});

export const rotationReceipt = defineNoun({
  ...rotationReceipts,
  events: [RotationReceiptRecorded],
  commands: receiptRules,
  evolve: evolveReceipt,
});
