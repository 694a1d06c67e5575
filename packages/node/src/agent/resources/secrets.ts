/** Secrets of workloads. No message here holds a value. */
import { isUtf8 } from "node:buffer";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { parseSecretReference, replaceReferences } from "@aether/core/config/references";

/** The text of a secret. Throws when there is none. */
export type ReadSecret = (path: string) => string;

const secretBytesMax = 1024 * 1024;

export const secretsIn =
  (dataDir: string): ReadSecret =>
  (path) => {
    const file = join(dataDir, "secrets", path);
    const found = parseSecretReference(path) === null ? undefined : statSync(file, { throwIfNoEntry: false });
    if (found?.isFile() !== true) throw new Error(`the file secrets/${path} is not in the agent's data folder`);
    const bytes = found.size > secretBytesMax ? null : readFileSync(file);
    if (bytes === null || !isUtf8(bytes)) throw new Error(`the file secrets/${path} must be UTF-8 text of at most 1 MiB`);
    return new TextDecoder().decode(bytes);
  };

/** Any other `${…}` stays, as scripts are full of them. */
export function withSecrets(text: string, tenant: string | null, read: ReadSecret): string {
  const readSecret = (path: string): string => read(tenant === null ? path : `tenants/${tenant}/${path}`);
  return text.replaceAll(/\$\$\{|\$\{secrets:[^{}]*\}/g, (reference) => {
    const replaced = replaceReferences(reference, { env: {}, readSecret });
    if (replaced.faults[0] !== undefined) throw new Error(replaced.faults[0].message);
    return replaced.text;
  });
}
