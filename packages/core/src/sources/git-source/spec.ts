/** What a git source is told. Everybody who reads the log reads this, so credentials are references. */
import * as Schema from "effect/Schema";
import { Signer } from "../../identity/signature/events.ts";
import { signatureLimits } from "../../identity/signature/trust.ts";
import { between, listOf, matching, text } from "../../kernel/fields.ts";
import { Name } from "../../workloads/spec/spec.ts";

const optional = Schema.optionalKey;

// No part begins with a hyphen, so git and ssh cannot take one for an option.
const host = String.raw`(?:[A-Za-z0-9][A-Za-z0-9.-]{0,252}|\[[0-9A-Fa-f:.]{2,45}\])`;
const port = String.raw`(?::\d{1,5})?`;
const user = String.raw`\w[\w.-]{0,63}@`;
const path = String.raw`[\w~/][\w.~%+@/-]{0,511}`;
/** Without TLS only on loopback, where nobody stands between. */
const web = String.raw`(?:https://${host}|http://(?:localhost|127(?:\.\d{1,3}){3}|\[::1\]))${port}/${path}`;
const ssh = String.raw`ssh://(?:${user})?${host}${port}/${path}|${user}${host}:${path}`;

const Url = matching(
  new RegExp(`^(?:${web}|${ssh}|file:///[^\\s?#]{1,1024})$`),
  "https://HOST/PATH, ssh://USER@HOST/PATH or USER@HOST:PATH, without a password or a token in it",
);

export function transportOf(url: string): "http" | "ssh" | "file" {
  if (/^https?:\/\//.test(url)) return "http";
  return url.startsWith("file://") ? "file" : "ssh";
}

const Reference = matching(
  /^\$\{secrets:aether-git\/[^\s{}]{1,240}\}$/,
  "a reference to a secret under aether-git/, such as ${secrets:aether-git/token}",
);

export const forgeTypes = ["github", "gitlab", "forgejo"] as const;
export const driftModes = ["refuse", "record", "correct"] as const;

export const SourceSpec = Schema.Struct({
  url: Url,
  /** A branch or a tag; `HEAD` for the repository's default branch; or the whole id of a commit. */
  ref: matching(
    /^(?!.*(?:\.\.|\/\/|\/\.|[./]$))\w[\w.+@/-]{0,199}$/,
    "a branch or a tag such as main, HEAD, or the whole id of a commit",
  ),
  /** Folders or files. `*` stands for any text within one part. */
  paths: listOf(
    matching(/^(?:\.|(?!(?:.*\/)?\.{0,2}(?:\/|$))[^\p{C}\\]{1,255})$/u, "a path in the repository such as live or apps/*, or ."),
    32,
  ).check(Schema.isMinLength(1, { expected: "at least one path" })),
  /** For the blueprints that have stages. */
  stage: optional(Name),
  /** Its one blueprint is deployed under this name, and all other files are left out. */
  appName: optional(Name),
  /** Its commits can do only what this tenant's people can. */
  tenant: optional(Name),
  /** For a tenant's source: the registries that members may ask for the digest of a tag. */
  registries: optional(listOf(matching(new RegExp(`^${host}${port}$`), "a registry's HOST[:PORT], such as ghcr.io"), 16)),
  intervalMs: between(1_000, 86_400_000),
  prune: Schema.Boolean,
  /** A commit that removes more objects waits for approval. Default: `removalsMax` in gate.ts. */
  pruneMax: optional(between(0, 5_000)),
  /** Pruning a service or an entrance needs no approval. */
  pruneServing: optional(Schema.Literal(true)),
  /** What becomes of another's change. */
  drift: Schema.Literals(driftModes),
  /** PEM, trusted in place of the system's authorities. */
  ca: optional(text(16_384)),
  user: optional(matching(/^[!-9;-~]{1,128}$/, "1 to 128 characters without spaces and colons")),
  token: optional(Reference),
  sshKey: optional(Reference),
  /** Lines of OpenSSH's known_hosts. */
  knownHosts: optional(text(16_384)),
  /** With them, the newest commit must have the SSH signature of one. */
  signers: optional(listOf(Signer, signatureLimits.signers).check(Schema.isMinLength(1, { expected: "at least one signer" }))),
  ageKey: optional(Reference),
  webhookSecret: optional(Reference),
  /** Where commit statuses go. `url` is the repository's page. */
  forge: optional(
    Schema.Struct({
      type: Schema.Literals(forgeTypes),
      url: matching(new RegExp(`^${web}$`), "https://HOST/OWNER/REPOSITORY"),
      token: Reference,
      /** The status of a commit that has failed ends with the last log lines. */
      logs: optional(Schema.Literal(true)),
    }),
  ),
});
export type SourceSpec = typeof SourceSpec.Type;
