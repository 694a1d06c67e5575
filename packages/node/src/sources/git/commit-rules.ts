/** What a git source refuses of a commit's files. `aether diff` and `aether validate` tell the same before the push. */
import { parseSecretReference } from "@aether/core/internal/config/references";
import { commitSecretsMax } from "@aether/core/internal/sources/git-source/commands";
import { purposeOf } from "@aether/core/internal/workloads/secret/names";
import { InputFault } from "../../base/process/input-fault.ts";

/** The source's key is missing or unusable. */
export class AgeKeyFault extends InputFault {}

export const isSopsFile = (path: string): boolean => /\.sops\.(?:ya?ml|json)$/i.test(path);

/** Such a file is read only where somebody names it: many repositories have one for development beside Aether's files. */
export const isComposeFile = (path: string): boolean => /\.ya?ml$/i.test(path) && !isSopsFile(path);

/** Other usual names of SOPS files, such as secrets.enc.yaml and app.sops.env. */
export const looksEncrypted = (path: string): boolean => /\.(?:enc|sops)\.\w+$/i.test(path) && !isSopsFile(path);

export const noteUndecrypted = (path: string): string =>
  `${path} sets no secrets: only *.sops.yaml and *.sops.json are decrypted`;

export const buildFault = {
  message: "a git source runs no [build]",
  hint: "build and push the image in CI, and name it with image = …",
};

/** The member's own variables hold its credentials, so a commit sees none. */
export const noEnvironment = {
  env: {},
  unsetHint: "a git source has no environment: write the value, use a stage, or refer to a secret",
};

/** `earlier`: the commit's other secrets, by their paths. */
export function findSecretFault(path: string, earlier: ReadonlyMap<string, unknown>): string | undefined {
  if (earlier.has(path)) return "is also in another file";
  if (parseSecretReference(path)?.path !== path) return "has no valid name: use letters, digits and _ . / -";
  // A commit could otherwise lock its source out, or replace the keys of another.
  if (purposeOf(path) === "git") return "is a credential of git sources, which no commit sets";
  return earlier.size < commitSecretsMax ? undefined : `is one more than the ${commitSecretsMax} that a commit may have`;
}
