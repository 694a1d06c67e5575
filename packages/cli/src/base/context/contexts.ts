/** Contexts: which cluster a command talks to, at which endpoints, as whom. Kept in `$AETHER_HOME/config.toml`, mode 0600. */
import { rm } from "node:fs/promises";
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { parseTomlText } from "@aether/core/internal/config/toml/text";
import { stringify } from "smol-toml";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { writeDurably } from "@aether/system/internal/durable-file";
import { exit, Failure } from "../terminal/failure.ts";
import { suggest } from "../terminal/suggest.ts";
import { homePath, readTextIfThere } from "../terminal/text-file.ts";
import { clusterFolder, contextsFile, importedFiles } from "../home/home.ts";

export interface Context {
  readonly name: string;
  readonly cluster: { readonly id: string; readonly name: string };
  /** "host:port", any number of members. */
  readonly endpoints: readonly string[];
  /** Paths of PEM files. A context without a certificate is refused by every server. */
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
  /** Never stored. See `Shell.onlyReads`. */
  readonly onlyReads?: true;
}

export interface Contexts {
  readonly current: string | null;
  readonly contexts: readonly Context[];
}

/** All contexts, in the file's order; none when there is no file yet. */
export async function readContexts(home: string): Promise<Contexts> {
  const path = contextsFile(home);
  const hint = "repair it by hand, or remove it and bootstrap again: that finds the cluster";
  const text = await readTextIfThere(path, { what: "the contexts file", code: exit.failed, hint });
  if (text === null) return { current: null, contexts: [] };
  const parsed = parseTomlText(text);
  if ("fault" in parsed) {
    const { line, column, message, expected } = parsed.fault;
    throw new Failure(exit.failed, `${path}:${line}:${column} cannot be read: ${message}; right is: ${expected}`, hint);
  }
  try {
    return decode(parsed.tree, home);
  } catch (error) {
    throw new Failure(exit.failed, `${path} cannot be read: ${errorText(error)}`, hint);
  }
}

function decode(root: Record<string, unknown>, home: string): Contexts {
  const tables = Object.entries(asTable(root["contexts"] ?? {}, "contexts"));
  const contexts = tables.map(([name, value]): Context => {
    const table = asTable(value, `contexts.${name}`);
    const text = (key: string): string => {
      const found = table[key];
      if (typeof found !== "string") throw new Error(`contexts.${name}.${key} must be a text`);
      return found;
    };
    const endpoints = table["endpoints"];
    if (!Array.isArray(endpoints) || !endpoints.every((one) => typeof one === "string")) {
      throw new Error(`contexts.${name}.endpoints must be a list of "host:port"`);
    }
    return {
      name,
      cluster: { id: text("cluster_id"), name: text("cluster") },
      endpoints,
      ca: inThisHome(home, name, homePath(text("ca"))),
      certificate: inThisHome(home, name, homePath(text("certificate"))),
      key: inThisHome(home, name, homePath(text("key"))),
    };
  });
  const current = root["current"];
  return { current: typeof current === "string" ? current : null, contexts };
}

/** Paths are stored whole. In a copy of the home, a context means the copy's own files. */
function inThisHome(home: string, context: string, path: string): string {
  const ownFolders = [clusterFolder("/", context).pki, dirname(importedFiles("/", context).key)];
  const folder = ownFolders.find((one) => dirname(path).endsWith(one));
  const here = folder === undefined ? path : join(home, folder, basename(path));
  return here === path || existsSync(here) ? here : path;
}

function asTable(value: unknown, name: string): Record<string, unknown> {
  if (typeof value !== "object" || value === null || Array.isArray(value)) throw new Error(`${name} must be a table`);
  return value as Record<string, unknown>;
}

export async function writeContexts(home: string, all: Contexts): Promise<void> {
  const tables = all.contexts.map((context) => [
    context.name,
    {
      cluster: context.cluster.name,
      cluster_id: context.cluster.id,
      endpoints: [...context.endpoints],
      ca: context.ca,
      certificate: context.certificate,
      key: context.key,
    },
  ]);
  const root = { ...(all.current === null ? {} : { current: all.current }), contexts: Object.fromEntries(tables) };
  await writeDurably(contextsFile(home), `${stringify(root)}\n`, 0o600);
}

/** Adds or replaces a context and, if wanted or if none is chosen, makes it the current one. Says whether anything changed. */
export function saveContext(home: string, context: Context, makeCurrent: boolean): Promise<boolean> {
  const saved = lastSave.then(() => replaceContext(home, context, makeCurrent));
  lastSave = saved.catch(() => undefined);
  return saved;
}

/** Saves take turns, because a command that runs on many contexts may update the addresses of several. */
let lastSave: Promise<unknown> = Promise.resolve();

async function replaceContext(home: string, context: Context, makeCurrent: boolean): Promise<boolean> {
  const all = await readContexts(home);
  const current = makeCurrent || all.current === null ? context.name : all.current;
  const known = all.contexts.find(({ name }) => name === context.name);
  if (all.current === current && JSON.stringify(known) === JSON.stringify(context)) return false;
  const others = all.contexts.filter(({ name }) => name !== context.name);
  await writeContexts(home, { current, contexts: [...others, context] });
  return true;
}

/** Whether the context came from an access file: its key then lies where `aether context import` puts it, in a folder of its own. */
export const isImported = (home: string, { name, key }: Context): boolean =>
  /^\w[^/]*$/.test(name) && key === importedFiles(home, name).key;

/** A context whose cluster passes the test `is`: the current one if it fits, else the one called like its cluster, else the first. */
export function contextOfCluster(
  { current, contexts }: Contexts,
  is: (cluster: Context["cluster"]) => boolean,
): Context | undefined {
  const fitting = contexts.filter(({ cluster }) => is(cluster));
  return fitting.find(({ name }) => name === current) ?? fitting.find(({ name, cluster }) => name === cluster.name) ?? fitting[0];
}

/** Removes the context of a cluster that was destroyed, and those that were imported for it. */
export async function forgetCluster(home: string, name: string): Promise<void> {
  const { contexts } = await readContexts(home);
  const own = contexts.find((context) => context.name === name && !isImported(home, context));
  if (own === undefined) return;
  for (const other of contexts)
    if (other.cluster.id === own.cluster.id && isImported(home, other)) await forgetContext(home, other.name);
  await forgetContext(home, name);
}

/** Removes a context, with its files if it was imported; another one becomes current if it was. */
export async function forgetContext(home: string, name: string): Promise<void> {
  const all = await readContexts(home);
  const gone = all.contexts.find((context) => context.name === name);
  if (gone === undefined) return;
  const rest = all.contexts.filter((context) => context.name !== name);
  const current = all.current === name ? (rest[0]?.name ?? null) : all.current;
  await writeContexts(home, { current, contexts: rest });
  if (isImported(home, gone)) await rm(dirname(gone.key), { recursive: true, force: true });
}

/** The context that is meant: that of `--context` (`flag`), or else of AETHER_CONTEXT (`env`), or else the current one. */
export function chooseContext(all: Contexts, flag: string | undefined, env: string | undefined): Context {
  const wanted = flag ?? (env === undefined || env === "" ? all.current : env);
  if (wanted === null) {
    const hint =
      all.contexts.length === 0
        ? "make a cluster on this computer: aether cluster bootstrap; on other machines: aether cluster init; " +
          "join one: aether context import FILE; or manage your own from a new computer: aether cluster attach"
        : "choose one: aether context use NAME (aether context list shows them)";
    throw new Failure(exit.notFound, "no cluster is chosen", hint);
  }
  const found = all.contexts.find((context) => context.name === wanted);
  if (found !== undefined) return found;
  const names = all.contexts.map((context) => context.name);
  const near = suggest(wanted, names);
  const known = names.length === 0 ? "none is known" : `known: ${names.join(", ")}`;
  throw new Failure(
    exit.notFound,
    `there is no context ${JSON.stringify(wanted)}`,
    near === undefined ? known : `did you mean: --context ${near}`,
  );
}
