/** The nouns `signers` and `signature` (docs/internals/identity.md). */
import { defineNoun } from "../../kernel/noun.ts";
import type { ViewKey } from "../../kernel/view-key.ts";
import type { NounView } from "../../kernel/view.ts";
import { signatureRules, signersRules } from "./decide.ts";
import { signatureEvents, signersEvents } from "./events.ts";
import { signaturesBackup, signersBackup } from "./restore.ts";
import { signatureRoutes, signerRoutes } from "./routes.ts";
import { endorsements, evolveEndorsement, signerPolicies } from "./state.ts";
import { signaturesInView, signersInView } from "./view-key.ts";

const toAll = <R>(key: ViewKey<R>): NounView<R, R> => ({ key, to: "all", render: (row) => row });

export const signersNoun = defineNoun({
  ...signerPolicies,
  events: signersEvents,
  commands: signersRules,
  evolve: (_row, event) => (event.type === "SignersSet" ? event.policy : undefined),
  routes: [signerRoutes],
  backup: signersBackup,
  view: toAll(signersInView),
});

export const signatureNoun = defineNoun({
  ...endorsements,
  events: signatureEvents,
  commands: signatureRules,
  evolve: evolveEndorsement,
  routes: [signatureRoutes],
  backup: signaturesBackup,
  view: toAll(signaturesInView),
});
