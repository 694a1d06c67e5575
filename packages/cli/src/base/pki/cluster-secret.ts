/** The cluster secret on this computer: in the cluster's folder, or where its file's reference points. Whoever has it can sign certificates. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { make as redact, type Redacted } from "effect/Redacted";
import { replaceReferences, type ReferenceSources } from "@aether/core/internal/config/references";
import { errnoOf, readIfThere } from "@aether/system/internal/durable-file";
import type { Journal } from "../home/journal.ts";
import { secretsFolder, type ClusterFolder } from "../home/home.ts";
import { adoptRotatedSecret } from "./rotated-secret.ts";
import { exit, Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { decodeOrFail, unreadable } from "../terminal/text-file.ts";

/** The environment, and files under `$AETHER_HOME/secrets/`. */
export function referenceSources(shell: Pick<Shell, "env" | "home">): ReferenceSources {
  const folder = secretsFolder(shell.home);
  const readSecretFile = (path: string): Buffer | undefined => {
    try {
      return readFileSync(join(folder, path));
    } catch (error) {
      if (["ENOENT", "ENOTDIR"].includes(errnoOf(error) ?? "")) return undefined;
      throw unreadable(`the secret ${join(folder, path)}`, error);
    }
  };
  const readToken = (path: string): string | undefined => {
    const bytes = readSecretFile(path);
    return bytes === undefined ? undefined : decodeOrFail(bytes, join(folder, path), { what: "the secret" });
  };
  return { env: shell.env, readSecret: (path) => readSecretFile(path)?.toString("utf8"), readToken, secretsFolder: folder };
}

/** Null when the folder has none. */
export async function keptSecret(folder: ClusterFolder): Promise<Redacted | null> {
  const text = (await adoptRotatedSecret(folder)) ?? (await readIfThere(folder.secret));
  if (text === null) return null;
  if (text.trim() !== "") return redact(text.trim());
  throw new Failure(exit.failed, `the cluster secret in ${folder.secret} is gone: the file is empty`, "restore it from a copy");
}

/** The secret of a cluster that exists: generated here, or found again by the reference in its journal. */
export async function findSecret(
  journal: Pick<Journal, "name" | "configuration">,
  folder: ClusterFolder,
  shell: Pick<Shell, "env" | "home">,
  sources = referenceSources(shell),
): Promise<Redacted> {
  const kept = await keptSecret(folder);
  if (kept !== null) return kept;
  const stored = secretReferenceIn(journal);
  if (stored === undefined) {
    throw new Failure(
      exit.failed,
      `the cluster secret of ${journal.name} was generated on another computer, or stood in its file in clear, and is not kept`,
      `write it to ${folder.secret} (mode 0600), or name it by \${secrets:…} in the file`,
    );
  }
  const found = replaceReferences(stored, sources);
  const fault = found.faults[0];
  if (fault === undefined) return redact(found.text);
  throw new Failure(exit.failed, fault.message, `expected: ${fault.expected}`);
}

export const secretReferenceIn = ({ configuration }: Pick<Journal, "configuration">): string | undefined =>
  (configuration as { readonly security?: { readonly cluster_secret?: string } }).security?.cluster_secret;
