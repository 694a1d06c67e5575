/** Finds the daemon's configuration, parses it, and reads the files it names. */
import { make as redact, type Redacted } from "effect/Redacted";
import { parseNodeFile, type NodeFile } from "@aether/core/internal/config/node-file";
import { readText } from "../cluster/configuration/node-file-text.ts";
import type { TlsMaterial } from "../base/pki/tls.ts";

export type Loaded =
  | {
      readonly configuration: NodeFile;
      readonly tls: TlsMaterial;
      /** The access token of the backups' git remote. */
      readonly remoteToken: Redacted | null;
      /** Where the configuration lies; null when the environment held it. */
      readonly path: string | null;
    }
  | { readonly errors: readonly string[] };

const variable = "AETHER_NODE_CONFIG";
/** An address of this machine to listen on in place of the configuration's: many machines of a test share one computer. */
const bindVariable = "AETHER_BIND";

/** `--config FILE` comes before the environment. Every error is a line that names the key and what was expected. */
export const loadConfiguration = async (args: readonly string[], env: NodeJS.ProcessEnv): Promise<Loaded> =>
  parseConfiguration(await findText(args, env), env);

export async function parseConfiguration(found: Text, env: NodeJS.ProcessEnv): Promise<Loaded> {
  if ("errors" in found) return found;
  const parsed = parseNodeFile(found.text);
  if ("errors" in parsed) return { errors: parsed.errors.map((error) => `${found.from}: ${error}`) };
  const tls = await readTls(parsed.ok.tls);
  const token = await readToken(parsed.ok.backup.remoteToken);
  if ("errors" in tls) return "errors" in token ? { errors: [...tls.errors, ...token.errors] } : tls;
  if ("errors" in token) return token;
  const { listen } = parsed.ok;
  const configuration = { ...parsed.ok, listen: { ...listen, host: env[bindVariable] ?? listen.host } };
  return { configuration, tls, remoteToken: token.ok, path: found.from === variable ? null : found.from };
}

/**
 * Reads only `dataDir`, before the selected release takes over: that release may know keys which this one would refuse. Null when it is
 * missing.
 */
export function peekDataDir(found: Text): string | null {
  try {
    const dataDir = "errors" in found ? null : (JSON.parse(found.text) as { readonly dataDir?: unknown }).dataDir;
    return typeof dataDir === "string" ? dataDir : null;
  } catch {
    return null;
  }
}

export type Text = { readonly text: string; readonly from: string } | { readonly errors: readonly string[] };

/** Call it only once for each start, because the file may be a pipe. */
export async function findText(args: readonly string[], env: NodeJS.ProcessEnv): Promise<Text> {
  const [option, path, ...rest] = args;
  if (option === undefined) {
    const text = env[variable];
    if (text !== undefined && text !== "") return { text, from: variable };
    return { errors: [`no configuration: give --config FILE, or the JSON in ${variable}`] };
  }
  if (option !== "--config" || path === undefined || rest.length > 0) {
    return { errors: [`unknown arguments: ${args.join(" ")}; expected --config FILE or --join FILE (see --help)`] };
  }
  const text = await readText(path).catch((error: Error) => error);
  return text instanceof Error ? { errors: [`--config ${path} cannot be read: ${text.message}`] } : { text, from: path };
}

async function readToken(
  reference: string | null,
): Promise<{ readonly ok: Redacted | null } | { readonly errors: readonly string[] }> {
  if (reference === null) return { ok: null };
  return readText(reference.slice("file:".length)).then(
    (text) => ({ ok: redact(text.replace(/\r?\n$/, "")) }),
    (error: Error) => ({ errors: [`backup.remoteToken: expected a readable file: ${error.message}`] }),
  );
}

async function readTls(tls: NodeFile["tls"]): Promise<TlsMaterial | { readonly errors: readonly string[] }> {
  const errors: string[] = [];
  const read = async (key: keyof NodeFile["tls"]): Promise<string> => {
    const value = tls[key];
    if (!value.startsWith("file:")) return value;
    return readText(value.slice("file:".length)).catch((error: Error) => {
      errors.push(`tls.${key}: expected a readable PEM file: ${error.message}`);
      return "";
    });
  };
  const [ca, certificate, key] = await Promise.all([read("ca"), read("certificate"), read("key")]);
  return errors.length > 0 ? { errors } : { ca, certificate, key };
}
