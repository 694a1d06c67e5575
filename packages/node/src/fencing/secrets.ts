/** The passwords of power switches, on a member. No message here holds a value. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { parseSecretReference, replaceReferences, secretVariable, type SecretReference } from "@aether/core/config/references";
import { isSwitchSecret } from "@aether/core/fencing/levels";
import { decodeText } from "@aether/core/text/decode-text";
import type { ResolveSecret } from "./power-switch.ts";

export interface SecretPlaces {
  readonly member: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly folder: string;
  /** The cluster's stored configuration. The secrets that it names are refused. */
  readonly configuration: unknown;
  /** The cloud's store. Undefined where there is none; throws when it does not give the secret. */
  readonly fromStore: (reference: SecretReference) => Promise<string | undefined>;
}

const secretBytesMax = 64 * 1024;

export const secretResolver =
  ({ member, env, folder, configuration, fromStore }: SecretPlaces): ResolveSecret =>
  async (text) => {
    const reference = parseSecretReference(/^\$\{secrets:(.*)\}$/.exec(text)?.[1] ?? "");
    if (reference === null) throw new Error("the password is no reference such as ${secrets:bmc/password}");
    const { path, version } = reference;
    if (!isSwitchSecret(text)) throw new Error(`${text} is refused: a switch gets only secrets under bmc/, pdu/ or chassis/`);
    // Variables and some stores give one name to several paths.
    for (const [, own = ""] of JSON.stringify(configuration ?? null).matchAll(/\$\{secrets:([^@#}]+)/g))
      if (secretVariable(own) === secretVariable(path)) throw new Error(`${text} is refused: the cluster file uses that secret`);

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
      version === undefined ? `write it to ${file} there, and on the other members` : "only a cloud's store has versions";
    throw new Error(`member ${member} does not have ${text}: ${remedy}${stored === undefined ? "" : `. ${stored.message}`}`);
  };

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
  const decoded = decodeText(bytes);
  if ("fault" in decoded) throw unreadable("save it as plain text, in UTF-8");
  return decoded.text;
}
