/** Secrets on a node: its own files, and how values go into texts. No message here holds a value. */
import { isUtf8 } from "node:buffer";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { parseSecretReference, replaceReferences, type SecretReference } from "@aether/core/internal/config/references";
import { purposeOf } from "@aether/core/internal/workloads/secret/names";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import { isSopsCiphertext } from "@aether/core/internal/kernel/text/sops-text";
import { inTenant, referenceText, secretPieces } from "@aether/core/internal/workloads/spec/secrets";

/** The text of a node's file. Throws when there is none. */
export type ReadSecret = (path: string) => string;

/** The text of the node's file at the reference's path, or the bytes that a member gave for the whole reference. Throws when there is neither. */
export type SecretOf = (path: string, part: Omit<SecretReference, "path">) => string | Buffer;

const secretBytesMax = 1024 * 1024;

export const hasSecretFile = (dataDir: string, { path, version }: SecretReference): boolean => {
  try {
    return version === undefined && statSync(join(dataDir, "secrets", path)).isFile();
  } catch (error) {
    return !["ENOENT", "ENOTDIR", "ENAMETOOLONG"].includes((error as NodeJS.ErrnoException).code ?? "");
  }
};

export const secretsIn =
  (dataDir: string): ReadSecret =>
  (path) => {
    if (parseSecretReference(path) === null || !hasSecretFile(dataDir, { path })) throw new Error(missingText(path));
    const file = join(dataDir, "secrets", path);
    const bytes = statSync(file).size > secretBytesMax ? null : readFileSync(file);
    if (bytes === null || !isUtf8(bytes)) throw new Error(`the file secrets/${path} must be UTF-8 text of at most 1 MiB`);
    if (isSopsCiphertext(bytes))
      throw new Error(`the file secrets/${path} is encrypted with SOPS; decrypt it: sops decrypt -i FILE`);
    return new TextDecoder().decode(bytes);
  };

function missingText(path: string): string {
  const noFile = `the file secrets/${path} is not in the agent's data folder`;
  return purposeOf(path) === undefined
    ? `the cluster has no secret ${path}, and ${noFile}; see: aether secret set --help`
    : `members give no node a secret under ${path.split("/")[0]}/, and ${noFile}; use another name`;
}

/** Any other `${…}` stays, as scripts are full of them. */
export const withSecrets = (text: string, tenant: string | null, secretOf: SecretOf): string =>
  text.replaceAll(secretPieces, (_piece, inner?: string) => {
    if (inner === undefined) return "${";
    const reference = referenceIn(inner, tenant);
    return extractSecretText(reference, secretOf(reference.path, reference));
  });

export const wholeReference = /^\$\{secrets:([^{}]*)\}$/;

/** A file that is just one reference to a member's secret gets its exact bytes. */
export function fileWithSecrets(content: string, tenant: string | null, secretOf: SecretOf): Buffer {
  const inner = wholeReference.exec(content)?.[1];
  const reference = inner === undefined ? undefined : referenceIn(inner, tenant);
  const whole = reference && secretOf(reference.path, reference);
  return typeof whole === "object" ? whole : Buffer.from(withSecrets(content, tenant, secretOf));
}

function referenceIn(inner: string, tenant: string | null): SecretReference {
  const reference = parseSecretReference(inner);
  if (reference === null) throw new Error(`\${secrets:${inner}} is no path of a secret`);
  return { ...reference, path: inTenant(reference.path, tenant) };
}

export function extractSecretText(reference: SecretReference, value: string | Buffer): string {
  if (typeof value === "string") {
    const { text, faults } = replaceReferences(`\${secrets:${referenceText(reference)}}`, { env: {}, readSecret: () => value });
    if (faults[0] !== undefined) throw new Error(faults[0].message);
    return text;
  }
  const decoded = decodeText(value);
  if ("fault" in decoded)
    throw new Error(`secret ${reference.path} is no text; pass it as a file whose content is only the reference`);
  return reference.field === undefined ? decoded.text.replace(/\r?\n$/, "") : decoded.text;
}
