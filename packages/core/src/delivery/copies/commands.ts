/** What can be asked of copies. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { listOf, text } from "../../kernel/fields.ts";
import { Sealed, SecretPath } from "../../workloads/secret/events.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { LifetimeMs, Origin } from "./events.ts";

const optional = Schema.optionalKey;

/** The kinds of thing that two copies can share. The key of a question is KIND:NAME. */
export const sharedKinds = ["service", "secret", "host", "repository", "volume", "folder", "group"] as const;
export const answersMax = 256;
export const relativesMax = 128;
/** Answers every question. A plan of `apply` uses it, and then asks by its own warnings. */
export const everyAnswer = "*";

/** The fields of `DeployApplication` that a blueprint gives. */
export const CopyDeclaration = Schema.Struct({
  ...Origin.fields,
  /** It has its name from `--name`. */
  isPreview: optional(Schema.Literal(true)),
  /** The other names in its blueprint: those of stages, and former ones. Applications of these names are copies too. */
  relatives: optional(listOf(Name, relativesMax)),
  /** The keys of the questions that are answered with yes. */
  confirm: optional(listOf(text(1_100), answersMax)),
});
export type CopyDeclaration = typeof CopyDeclaration.Type;

export const copyFields = {
  ...CopyDeclaration.fields,
  /** After so long without a deployment the preview is removed, and its volumes are deleted. Absent: as before. Null: never. */
  lifetimeMs: optional(Schema.NullOr(LifetimeMs)),
};

/** Ends a preview's lifetime now. The id is the application's name. */
export const ExpireApplication = defineCommand({
  type: "ExpireApplication",
  roles: ["operator"],
  tenants: "own",
  id: Name,
  fields: {},
});
export const CheckLifetime = defineCommand({ type: "CheckLifetime", roles: ["member"], id: Name, fields: {} });
/** Sets a secret that an application wants generated, unless it has a value by now. */
export const GenerateSecret = defineCommand({
  type: "GenerateSecret",
  roles: ["member"],
  id: SecretPath,
  fields: { sealed: Sealed },
});
