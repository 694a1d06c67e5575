/** The secrets that a member uses itself, such as the passwords of power switches. No message here holds a value. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import {
  parseSecretReference,
  replaceReferences,
  secretVariable,
  type SecretReference,
} from "@aether/core/internal/config/references";
import { purposes, type Purpose } from "@aether/core/internal/workloads/secret/names";
import { decodeClearText, sopsFault } from "@aether/core/internal/kernel/text/sops-text";

export interface SecretPlaces {
  readonly member: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly folder: string;
  /** The cluster's stored configuration. The secrets that it names are refused. */
  readonly configuration: unknown;
  /** The cluster's secrets and the outside stores. Undefined where none is to be asked; throws when one does not give the secret. */
  readonly fromStore: (reference: SecretReference) => Promise<string | undefined>;
}

const secretBytesMax = 64 * 1024;

export const secretResolver =
  ({ member, env, folder, configuration, fromStore }: SecretPlaces, purpose: Purpose = "switch") =>
  async (text: string): Promise<string> => {
    const reference = parseSecretReference(/^\$\{secrets:(.*)\}$/.exec(text)?.[1] ?? "");
    if (reference === null) throw new Error("the password is no reference such as ${secrets:bmc/password}");
    const { path, version } = reference;
    const { receiver, folders } = purposes[purpose];
    if (!folders.some((allowed) => path.startsWith(allowed)))
      throw new Error(
        `${text} is refused: ${receiver} gets only secrets under ${folders.join(", ").replace(/, (?=[^,]*$)/, " or ")}`,
      );
    if (isClusterFileSecret(configuration, path)) throw new Error(`${text} is refused: the cluster file uses that secret`);

    const file = join(folder, path);
    const kept = version === undefined ? (env[secretVariable(path)] ?? readSecret(file, member)) : undefined;
    if (kept !== undefined) {
      const found = replaceReferences(text, { env, readSecret: () => kept });
      if (found.faults[0] !== undefined) throw new Error(`on member ${member}, ${found.faults[0].message}`);
      return found.text;
    }
    const stored = await fromStore(reference).catch((error: Error) => error);
    if (typeof stored === "string") return stored;
    const remedy =
      version === undefined
        ? `write it to ${file} there, and on the other members, or run: aether secret set ${path} -`
        : "only Vault and a cloud's store have versions";
    throw new Error(`member ${member} does not have ${text}: ${remedy}${stored === undefined ? "" : `. ${stored.message}`}`);
  };

/** Paths are compared without case and punctuation, because environment variables and some stores give one name to several paths. */
export function isClusterFileSecret(configuration: unknown, path: string): boolean {
  const plain = (name: string): string => name.toLowerCase().replaceAll(/[^a-z0-9]+/g, "_");
  const named = JSON.stringify(configuration ?? null).matchAll(/\$\{secrets:([^@#}]+)/g);
  return [...named].some(([, own = ""]) => plain(own) === plain(path));
}

function readSecret(file: string, member: string): string | undefined {
  const unreadable = (why: string) => new Error(`member ${member} cannot read ${file}: ${why}`);
  let bytes: Buffer | null;
  try {
    const found = statSync(file);
    bytes = found.isFile() && found.size <= secretBytesMax ? readFileSync(file) : null;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR") return undefined;
    throw unreadable(`${code}; give it to the user of aetherd`);
  }
  if (bytes === null) throw unreadable("it must be a file of at most 64 KiB");
  const decoded = decodeClearText(bytes);
  if ("text" in decoded) return decoded.text;
  // The message of any other fault may quote a character of the secret.
  if (decoded.fault === sopsFault) throw unreadable("it is encrypted with SOPS; decrypt it: sops decrypt -i FILE");
  throw unreadable("save it as plain text, in UTF-8");
}
