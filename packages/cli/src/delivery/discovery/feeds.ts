/** `aether service feed set|list|remove`. A feed copies the services' addresses to a target outside: Consul, or a DNS zone. */
import { randomUUID } from "node:crypto";
import { isIPv6 } from "node:net";
import { addressText, parseAddress } from "@aether/core/internal/kernel/address";
import { ConsulTarget, ZoneTarget, type FeedTarget } from "@aether/core/internal/delivery/discovery/feed-target";
import type { FeedShown } from "@aether/core/internal/delivery/discovery/routes";
import { Name } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import { refuseMovedCredential } from "../../workloads/secret/moved-credential.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { parseName, orNew, parseList, withFlags, type FieldFlags } from "../../workloads/tenancy/change.ts";

const help = "see: aether service feed set --help";
export const domainName = (text: string): string => text.toLowerCase().replace(/\.$/, "");

export function withDnsPort(text: string): string {
  if (parseAddress(text)) return text;
  return isIPv6(text) ? addressText({ host: text, port: 53 }) : `${text}:53`;
}

const consulFlags: FieldFlags<Partial<ConsulTarget>> = {
  tenants: ["tenants", parseList],
  secret: ["secret", (text) => (text === "none" ? undefined : parseReference(text, "consul"))],
  url: ["consul", parseUrl],
};
const zoneFlags: FieldFlags<Partial<ZoneTarget>> = {
  tenants: ["tenants", parseList],
  secret: ["secret", (text) => parseReference(text, "dns")],
  server: ["server", withDnsPort],
  zone: ["zone", domainName],
  domain: ["domain", domainName],
  keyName: ["key-name", domainName],
  algorithm: ["algorithm", (text) => text.toLowerCase()],
};

const targetText = (target: FeedTarget): string =>
  target.type === "dns" ? `${target.domain} at ${target.server}` : `Consul at ${target.url}`;

const columns: readonly Column<FeedShown>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "STATE", cell: ({ state, removing }) => (removing ? "removing" : state) },
  { title: "TENANTS", cell: ({ target }) => target.tenants.join(",") || "-", wide: true },
  { title: "SECRET", cell: ({ target }) => printable(target.secret ?? "-"), wide: true },
  { title: "TARGET", cell: ({ target }) => targetText(target) },
];

const readFeed = (api: Api, name: string) => clientOf(api).serviceFeeds.get(name).catch(orNew);

export const list: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const answer = await clientOf(api).serviceFeeds.list();
    const table = renderTable(columns, answer.feeds, call.output === "wide", shell.columns).trimEnd();
    printResult(call, shell, answer, answer.feeds.length === 0 ? `there is no feed; ${help}` : table);
    for (const { name, fault } of answer.feeds) if (fault !== null) shell.err(`warning: ${name}: ${printable(fault)}\n`);
  });

export const set: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const name = parseName(call, Name);
    // The cast is not checked here: the member refuses a target that lacks a field, and names it.
    const body = parseTarget(call, (await readFeed(api, name))?.target) as FeedTarget;
    await clientOf(api).serviceFeeds.set(name, once({ body }));
    const feed = await follow(api, call, `the feed stands, and is tried again; to try now: aether service feed set ${name}`);
    if (feed === null) throw new Failure(exit.notFound, `feed ${name} was removed meanwhile`, "see: aether service feed list");
    printResult(call, shell, feed, `feed ${name} is ${feed.state}: ${targetText(feed.target)}`);
  });

export const remove: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const name = parseName(call, Name);
    const { index } = await clientOf(api).serviceFeeds.remove(name, {
      query: { force: `${call.switched("force")}` },
      idempotencyKey: randomUUID(),
    });
    const left = await follow(api, call, `it is tried again; to leave its records: aether service feed remove ${name} --force`);
    printResult(call, shell, { name, index }, `feed ${name} is ${left === null ? "removed" : "being removed"}`);
  });

/** The feed's earlier target with the flags applied. It is for Consul with `--consul` or if it was before, and else for a DNS zone. */
function parseTarget(call: Invocation, before: FeedTarget | undefined): Partial<FeedTarget> {
  const zoneFlag = ["zone", "server", "domain", "key-name", "algorithm"].find((flag) => call.text(flag) !== undefined);
  if (call.text("consul") !== undefined || before?.type === "consul") {
    if (zoneFlag !== undefined) throw usage(`--${zoneFlag} is for a DNS zone, and this feed is for Consul`, help);
    const url = call.text("consul");
    if (url !== undefined && before?.type === "consul" && before.secret !== undefined)
      refuseMovedCredential(call, "secret", before.url, url);
    return withFlags<Partial<ConsulTarget>>(
      call,
      before?.type === "consul" ? before : { type: "consul", tenants: [] },
      ConsulTarget.fields,
      consulFlags,
    );
  }
  const target = withFlags<Partial<ZoneTarget>>(
    call,
    before ?? { type: "dns", algorithm: "hmac-sha256", tenants: [] },
    ZoneTarget.fields,
    zoneFlags,
  );
  const missing = (["zone", "server", "keyName", "secret"] as const).flatMap((key) =>
    target[key] === undefined ? `--${zoneFlags[key]?.[0]}` : [],
  );
  if (missing.length > 0)
    throw usage(`feed ${call.arg("name")} needs ${missing.join(", ")}${zoneFlag === undefined ? "; or --consul" : ""}`, help);
  return { domain: `aether.${target.zone}`, ...target };
}

/** Waits until the leader has tried the feed, and fails on its fault. Null if the feed no longer exists. */
async function follow(api: Api, call: Invocation, hint: string): Promise<FeedShown | null> {
  const name = call.arg("name");
  if (call.switched("detach")) return readFeed(api, name);
  const waiting = {
    what: `the leader has tried feed ${name}`,
    withinMs: call.duration("timeout") ?? 120_000,
    everyMs: 200,
    hint: "the order stands; see: aether service feed list",
  };
  const feed = await waitFor(waiting, async () => {
    const now = await readFeed(api, name);
    return now?.state === "pending" ? { waiting: "its target has not answered" } : { ready: now };
  });
  if (feed?.fault != null) throw new Failure(exit.failed, printable(feed.fault), hint);
  return feed;
}

/** The errors of this function and `parseUrl` do not quote the input, which may be a secret. */
export function parseReference(text: string, folder: string): string {
  if (text.startsWith(`\${secrets:${folder}/`)) return text;
  throw usage(
    `--secret takes a reference under ${folder}/, never the secret`,
    `write it in single quotes: '\${secrets:${folder}/NAME}'`,
  );
}

function parseUrl(text: string): string {
  const url = URL.parse(text);
  if (url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`) return url.origin;
  throw usage("--consul takes http[s]://HOST[:PORT], without user, password or path", help);
}
