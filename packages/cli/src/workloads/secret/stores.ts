/** `aether secret store …`. */
import { randomUUID } from "node:crypto";
import { SecretStore, Vault } from "@aether/core/internal/workloads/secret-store/events";
import type { StoreShown } from "@aether/core/internal/workloads/secret-store/routes";
import { Name } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import { readCertificates } from "../../base/pki/device-trust.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { parseDuration } from "../../base/terminal/parse.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { checked, parseName, withFlags, type FieldFlags } from "../tenancy/change.ts";
import { refuseMovedCredential } from "./moved-credential.ts";

const checkMs = 30_000;
const help = "see: aether secret store set --help";
const defaults = { mount: "secret", authMount: "approle", secretId: "${secrets:vault/secret-id}" };
const withoutSlashes = (text: string): string => text.replaceAll(/^\/+|\/+$/g, "");

const vaultFlags: FieldFlags<Partial<Vault>> = {
  url: ["url", parseUrl],
  roleId: ["role-id", String],
  secretId: ["secret-id", parseReference],
  mount: ["mount", withoutSlashes],
  authMount: ["auth-mount", (text) => withoutSlashes(text).replace(/^auth\//, "")],
  namespace: ["namespace", (text) => (text === "none" ? undefined : withoutSlashes(text))],
  ca: ["ca", readAuthority],
};

type Common = Omit<SecretStore, "vault">;
const commonFlags: FieldFlags<Common> = { checkEveryMs: ["check-every", parseInterval] };

const columns: readonly Column<StoreShown>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "PREFIX", cell: ({ prefix }) => prefix },
  { title: "MOUNT", cell: ({ vault }) => vault?.mount ?? "-" },
  { title: "NAMESPACE", cell: ({ vault }) => vault?.namespace ?? "-", wide: true },
  { title: "SECRET ID", cell: ({ vault }) => vault?.secretId ?? "-", wide: true },
  {
    title: "CHECK",
    cell: ({ checkEveryMs = 60_000 }) => (checkEveryMs === 0 ? "never" : `${checkEveryMs / 1_000}s`),
    wide: true,
  },
  { title: "STORE", cell: ({ vault }) => vault?.url ?? "the cloud's", long: "cut" },
];

const readStores = (api: Api) => clientOf(api).secretStores.list();

export const set: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const name = parseName(call, Name);
    const { stores } = await readStores(api);
    const before = stores.find((store) => store.name === name);
    const body = parseStore(call, before);
    const { url, secretId } = body.vault ?? {};
    // Check all stores, not only this one: they share the default secret ID, so a new store could leak another store's.
    const urlsWithSameSecret = stores.flatMap(({ vault }) =>
      vault !== undefined && vault.secretId === secretId ? vault.url : [],
    );
    if (url !== undefined && urlsWithSameSecret[0] !== undefined && !urlsWithSameSecret.includes(url))
      refuseMovedCredential(call, "secret-id", before?.vault?.url ?? urlsWithSameSecret[0], url);
    const { index } = await clientOf(api).secretStores.set(name, once({ body }));
    const checkedBy = await checkStore(api, name, undefined, `store ${name} is saved, but `);
    printResult(
      call,
      shell,
      { name, index, checkedBy },
      `store ${name} gives the secrets below ${body.prefix}; checked by ${checkedBy}`,
    );
  });

export const check: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const name = parseName(call, Name);
    const reference = call.args["secret"];
    const checkedBy = await checkStore(api, name, reference, "");
    const words = reference === undefined ? `can use store ${name}` : `can read ${reference}`;
    printResult(call, shell, { name, checkedBy }, `member ${checkedBy} ${words}`);
  });

export const list: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const answer = await readStores(api);
    const table = renderTable(columns, answer.stores, call.output === "wide", shell.columns).trimEnd();
    printResult(call, shell, answer, answer.stores.length === 0 ? `there is no secret store; ${help}` : table);
  });

export const remove: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const name = parseName(call, Name);
    const { index } = await clientOf(api).secretStores.remove(name, {
      query: { force: `${call.switched("force")}` },
      idempotencyKey: randomUUID(),
    });
    printResult(call, shell, { name, index }, `store ${name} is removed`);
  });

/** The earlier store with the flags applied. A store without `vault` is that of the cluster's cloud. */
function parseStore(call: Invocation, before: SecretStore | undefined): SecretStore {
  const typed = call.text("prefix");
  const prefix =
    typed === undefined ? before?.prefix : checked(call, "--prefix", SecretStore.fields.prefix, `${withoutSlashes(typed)}/`);
  if (prefix === undefined) throw usage("a new store needs --prefix", help);
  const kept = before?.checkEveryMs === undefined ? {} : { checkEveryMs: before.checkEveryMs };
  const common = withFlags<Common>(call, { prefix, ...kept }, SecretStore.fields, commonFlags);
  const namesVault = Object.values(vaultFlags).some(([flag]) => call.text(flag) !== undefined);
  if (call.switched("cloud") && namesVault) throw usage("--cloud takes none of Vault's flags", help);
  const staysInCloud = before !== undefined && before.vault === undefined && !namesVault;
  if (call.switched("cloud") || staysInCloud) return common;
  const vault = withFlags<Partial<Vault>>(call, before?.vault ?? defaults, Vault.fields, vaultFlags);
  if (vault.url === undefined || vault.roleId === undefined)
    throw usage("a new store needs --url and --role-id, or --cloud", help);
  return { ...common, vault: vault as Vault };
}

/** Has a member check the store, and returns that member's name. `lead` begins the error message. */
async function checkStore(api: Api, name: string, reference: string | undefined, lead: string): Promise<string> {
  const { checkedBy, fault } = await clientOf(api).secretStores.check(name, { body: { reference }, timeoutMs: checkMs });
  if (fault === null) return checkedBy;
  throw new Failure(
    exit.failed,
    `${lead}on member ${checkedBy}: ${printable(fault)}`,
    `to try again: aether secret store check ${name}`,
  );
}

/** A URL with a user is refused here, since the general message would repeat a password in it. */
function parseUrl(text: string): string {
  if (text.includes("@")) throw usage("--url must not hold a user or password", help);
  return text.replace(/(?:\/v1)?\/*$/, "").toLowerCase();
}

function parseInterval(text: string): number {
  const ms = text === "never" ? 0 : (parseDuration(text) ?? -1);
  if (ms === 0 || (ms >= 1_000 && ms <= 86_400_000)) return ms;
  throw usage(`--check-every ${JSON.stringify(text)}: 1s to 24h, or never, is expected`, "for example --check-every 5m");
}

function parseReference(text: string): string {
  if (text.startsWith("${secrets:")) return text;
  throw usage(
    "--secret-id takes a reference in single quotes, not the ID",
    "store the ID first: aether secret set vault/secret-id -",
  );
}

function readAuthority(file: string): string | undefined {
  const read = file === "none" ? undefined : readCertificates(file, process.cwd());
  if (typeof read === "object") throw usage(`--ca: ${read.fault}`, help);
  return read;
}
