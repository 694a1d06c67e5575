/** From the flags of `aether git add` and `set` to a source's settings. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import { withoutUndefined } from "@aether/core/internal/config/toml/defaults";
import { formatIssues } from "@aether/core/internal/kernel/define";
import { validateSpec } from "@aether/core/internal/sources/git-source/spec-rules";
import { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { secretBytesMax } from "@aether/core/internal/workloads/secret/names";
import { readAuthorities } from "../../base/terminal/authorities.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { refused, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { homePath, readBytes, readLines, decodeOrFail } from "../../base/terminal/text-file.ts";
import { readSigners } from "../../identity/signing/read-signers.ts";

export interface Settings {
  readonly spec: SourceSpec;
  /** Credentials by their paths, to be stored first. */
  readonly secrets: ReadonlyMap<string, string>;
}

/** Gives the reference to the flag's credential. `server`: the address that it is sent to. */
type StoreCredential = (flag: string, server?: string) => Promise<string | undefined>;

export const defaults = { ref: "main", paths: ["."], intervalMs: 60_000, prune: false, drift: "refuse" } as const;

/** The flag of each key. */
const flags = {
  url: "url",
  ref: "ref",
  paths: "path",
  stage: "stage",
  appName: "app-name",
  tenant: "tenant",
  registries: "registry",
  intervalMs: "interval",
  prune: "prune",
  pruneMax: "prune-max",
  pruneServing: "prune-serving",
  drift: "drift",
  ca: "ca",
  user: "user",
  token: "token",
  sshKey: "ssh-key",
  knownHosts: "known-hosts",
  signers: "signers",
  ageKey: "age-key",
  webhookSecret: "webhook-secret",
  forge: "forge",
} as const satisfies Record<keyof SourceSpec, string>;

/** A folder becomes a file URL. */
export const normaliseUrl = (url: string): string =>
  /^[./~]/.test(url) || (!url.includes(":") && existsSync(url)) ? pathToFileURL(resolve(homePath(url))).href : url.trim();

/** `before`: the settings that stay unless a flag changes them. Throws a Failure. */
export async function readSettings(call: Invocation, name: string, before: Partial<SourceSpec>): Promise<Settings> {
  const secrets = new Map<string, string>();
  const credential: StoreCredential = async (flag, server) => {
    const given = call.text(flag);
    if (given === undefined || given.startsWith("${")) return given;
    // A token's path has its server, so that the token for another one does not overwrite it, and reach the old one.
    const host = URL.parse(server ?? "")?.host.replaceAll(/[^\w.-]/g, "_");
    const path = `aether-git/${name}/${host ? `${host}/` : ""}${flag}`;
    secrets.set(path, await readCredential(flag, given));
    return `\${secrets:${path}}`;
  };
  const ofFile = <A>(flag: string, read: (path: string) => Promise<A>) => {
    const path = call.text(flag);
    return path === undefined ? undefined : read(homePath(path));
  };
  const some = (words: readonly string[]) => (words.length === 0 ? undefined : words);
  const given = {
    ref: call.text("ref"),
    paths: some(call.texts("path").map((path) => path.replaceAll(/^(?:\.?\/)+|\/+$/g, "") || ".")),
    stage: call.text("stage"),
    appName: call.text("app-name"),
    registries: some(call.texts("registry")),
    intervalMs: call.duration("interval"),
    prune: call.switched("prune") || undefined,
    pruneMax: call.integer("prune-max"),
    pruneServing: call.switched("prune-serving") || undefined,
    drift: call.text("drift"),
    user: call.text("user"),
    ca: await ofFile("ca", readAuthorities),
    knownHosts: await ofFile("known-hosts", readKnownHosts),
    signers: await ofFile("signers", (path) => readSigners(path, "to accept unsigned commits: --unset signers")),
    token: await credential("token", before.url),
    sshKey: await credential("ssh-key"),
    ageKey: await credential("age-key"),
    webhookSecret: await credential("webhook-secret"),
  };
  const spec: Partial<SourceSpec> = { ...defaults, ...before, ...withoutUndefined(given) };
  const forge = await chooseForge(call, spec, credential);
  return { spec: parseSpec({ ...spec, ...withoutUndefined({ forge }) }), secrets };
}

export function withoutFlags(spec: SourceSpec, unset: readonly string[]): Partial<SourceSpec> {
  const possible: readonly string[] = Object.values(flags).filter((flag) => flag !== "url" && flag !== "tenant");
  const unknown = unset.find((flag) => !possible.includes(flag));
  if (unknown !== undefined) throw usage(`--unset ${printable(unknown)} is not possible`, `write one of ${possible.join(", ")}`);
  return Object.fromEntries(Object.entries(spec).filter(([key]) => !unset.includes(flags[key as keyof SourceSpec])));
}

async function chooseForge(
  call: Invocation,
  { url = "", token, forge }: Partial<SourceSpec>,
  credential: StoreCredential,
): Promise<object | undefined> {
  const type = call.text("forge")?.toLowerCase().replace("gitea", "forgejo") ?? forge?.type;
  const page = call.text("forge-url");
  if (type === undefined && (page ?? call.text("forge-token") ?? call.text("forge-logs")) !== undefined)
    throw usage("--forge-url, --forge-token and --forge-logs need --forge", "add --forge TYPE");
  if (type === undefined) return undefined;
  const derived = url
    .replace(/^(?:ssh:\/\/(?:[^@/]+@)?([^:/]+)(?::\d+)?\/|[^@/]+@([^:/]+):\/?)/, "https://$1$2/")
    .replace(/\.git\/?$/, "");
  const server = page ?? forge?.url ?? derived;
  const chosen = (await credential("forge-token", server)) ?? forge?.token ?? token;
  if (chosen === undefined) throw usage("commit statuses need a token", "give --forge-token @FILE");
  // Everybody who can read the repository reads a status, so it has log lines only for somebody who asks for them.
  const logs = call.text("forge-logs") ?? (forge?.logs === true ? "on" : "off");
  if (logs !== "on" && logs !== "off") throw usage("--forge-logs must be on or off", "see: aether git add --help");
  return { type, url: server, token: chosen, ...(logs === "on" && { logs: true }) };
}

function parseSpec(given: object): SourceSpec {
  const result = Schema.decodeUnknownResult(SourceSpec)(given);
  if (Result.isFailure(result)) {
    const [fault = ""] = formatIssues(result.failure.issue);
    const text = fault.replace(/^field "(\w+)(?:\.(url|token))?[^"]*"/, (_all, key: keyof SourceSpec, inner?: string) =>
      key === "url" ? "the repository's address" : `--${flags[key]}${inner === undefined ? "" : `-${inner}`}`,
    );
    throw usage(text.startsWith("--interval") ? "--interval must be from 1s to 1d" : text, "see: aether git add --help");
  }
  const refusal = validateSpec(result.success);
  if (refusal !== null) throw refused(refusal);
  return result.success;
}

/** No message repeats what was given: it may be the credential itself. */
async function readCredential(flag: string, given: string): Promise<string> {
  const hint = `write --${flag} @FILE, or - for standard input`;
  if (!/^(?:-|@.+)$/s.test(given)) throw usage(`--${flag} is not taken from the command line, where others can see it`, hint);
  const path = given === "-" ? given : homePath(given.slice(1));
  const file = { what: `--${flag}`, bytesMax: secretBytesMax };
  const bytes = await readBytes(path, file);
  if (bytes === null) throw usage(`there is no such file as the one after --${flag} @`, hint);
  const text = decodeOrFail(bytes, path, file).replaceAll("\r\n", "\n").trim();
  if (text === "") throw usage(`--${flag} is empty`, "check the command or the file that was to give it");
  if (flag === "ssh-key" && !text.includes("PRIVATE KEY-----"))
    throw usage("--ssh-key is no private key", "give the file without .pub");
  if (flag === "age-key" && !/^AGE-SECRET-KEY-/m.test(text))
    throw usage("--age-key is no key of age", "give the file that age-keygen writes");
  return text;
}

/** Only the lines with a public key go into the log. */
async function readKnownHosts(path: string): Promise<string> {
  const lines = (await readLines(path, { what: "the known hosts" })).match(
    /^(?:@\S+[ \t]+)?[^#\s]\S*[ \t]+(?:ssh|ecdsa|sk)-\S+[ \t]+AAAA\S+/gm,
  );
  if (lines !== null) return lines.join("\n");
  throw usage(
    `${printable(path)} has no line HOST TYPE KEY`,
    "write one with ssh-keyscan HOST, and compare it with the keys that the server's owner publishes",
  );
}
