/**
 * Turns the spec of one of the original's services into the copy's. Whatever leads out of the application is taken away: published
 * ports, other applications' services and volumes, the node's folders and devices, the backup repository, and the original's secrets.
 */
import { parseSecretReference } from "../../config/references.ts";
import { storeBackupKeys } from "../../workloads/spec/backup-keys.ts";
import { referencedService, seenName, writtenName } from "../../workloads/spec/bindings.ts";
import { listChecks, visitorHeaders } from "../../workloads/spec/checks.ts";
import { listHostAccess } from "../../workloads/spec/privileges.ts";
import { parseReference } from "../../workloads/spec/references.ts";
import { roleAddressName, roleOfUsed, serviceOfUsed } from "../../workloads/spec/roles.ts";
import { secretPieces } from "../../workloads/spec/secrets.ts";
import type { Template, WorkloadSpec } from "../../workloads/spec/spec.ts";
import { isReader } from "../../workloads/spec/storage.ts";
import { listTexts, withTexts } from "../../workloads/spec/wording.ts";

type Entry = Template["volumes"][number];
type Port = Template["ports"][number];

export interface Isolation {
  /** The name of each service that is copied, by its id in the original. */
  readonly names: ReadonlyMap<string, string>;
  /** The copy's path for each secret of which it gets its own. */
  readonly secretPaths: ReadonlyMap<string, string>;
  /** The keys that close the network. Empty where the cluster cannot enforce them. */
  readonly networkKeys: Pick<Template, "internet" | "ownNetwork">;
}

/** No resolver answers for this name (RFC 6761). */
const deadHost = "left-out.invalid";
const deadReferences = { address: `${deadHost}:1`, host: deadHost, port: "1", peers: "" };
const serviceReference = /(?<!\$)\$\{services:(?<name>[\w/-]+)(?<rest>[^{}]*)\}/g;

/**
 * The node turns PostgreSQL's archiver and subscribers off in the copy's data, but an option of the server would override that. It may be a
 * word of the command, or stand in a script. Another program's `--archive-mode=zip` stays.
 */
const archiveOption = serverOption("archive[-_]mode", "on|always|true|yes|1");
const subscriberOption = serverOption("max[-_]logical[-_]replication[-_]workers", "[0-9]+");
const workerOption = serverOption("max[-_]worker[-_]processes", "[0-9]+");

/** Its first group is the name. The value may be in quotes, and may be a variable. */
function serverOption(name: string, values: string): RegExp {
  return new RegExp(String.raw`(?<=^|--|-c\s{0,8}["']?)(${name})=(["']?)(?:${values}|\$\w+|\$+\{[^}]*\})\2(?!\w)`, "gi");
}

/** Why no copy of it can be kept apart from the original, or undefined. */
export function explainUncopyable({ template }: WorkloadSpec): string | undefined {
  if (template.kind === "vm") return "is a machine";
  const [access] = listHostAccess(template);
  return access === undefined ? undefined : `has the host access ${access}`;
}

export function isolateSpec(spec: WorkloadSpec, isolation: Isolation): WorkloadSpec {
  const { sharedWith: _sharedWith, sharedMounts: _sharedMounts, service: _service, backup: _backup, ...kept } = spec;
  const template = isolateTemplate(spec.template, isolation);
  const hasData = template.volumes.some((entry) => !isReader(entry));
  return {
    ...kept,
    // A copy must never preempt production, and should give way to it.
    priority: 0,
    // The original's policy names its repository, and the cluster's would keep a second history of the same data.
    ...(hasData && { backup: storeBackupKeys({ schedule: "none" }) }),
    template,
  };
}

function isolateTemplate(original: Template, isolation: Isolation): Template {
  const {
    bindings: _bindings,
    checkRoute: _checkRoute,
    cloudMetadata: _cloudMetadata,
    failoverMs: _failoverMs,
    hostAliases: _hostAliases,
    scrapesMetrics: _scrapesMetrics,
    uses: _uses,
    valuesOfRelease: _valuesOfRelease,
    waitFor: _waitFor,
    ...kept
  } = withVisitorHeaders(withOwnTexts(original, isolation));
  return {
    ...kept,
    ...isolateUses(original, isolation),
    // A side container has its owner's network.
    ...(original.container?.networkOf === undefined && isolation.networkKeys),
    ...(kept.container && { container: isolateContainer(original, kept.container, isolation) }),
    ports: original.ports.map((port) => unpublish(port, original)),
    volumes: original.volumes.map((entry) => isolateVolume(entry, isolation)),
    mounts: [],
  };
}

/** What the copy writes for an entry of the original's bound `uses`. Undefined for a service that is not copied. */
function nameInCopy(id: string, { names }: Isolation): string | undefined {
  const name = names.get(serviceOfUsed(id));
  const role = roleOfUsed(id);
  return name === undefined || role === undefined ? name : roleAddressName(name, role);
}

/** The original may know its own service as `shop/db`, which would lead the copy there too. So all get their short names. */
function isolateUses(template: Template, isolation: Isolation): Pick<Template, "uses" | "waitFor" | "hostAliases"> {
  const namesOf = (ids: readonly string[]) => ids.flatMap((id) => nameInCopy(id, isolation) ?? []);
  const { uses = [], waitFor, hostAliases = {} } = template;
  const hosts = [...uses.map((id) => [seenName(template, id), id] as const), ...Object.entries(hostAliases)];
  const aliases = hosts.flatMap(([host, id]) => {
    const name = nameInCopy(id, isolation);
    return name === undefined || name === host ? [] : [[host, name] as const];
  });
  return {
    ...(namesOf(uses).length > 0 && { uses: namesOf(uses) }),
    ...(waitFor && { waitFor: namesOf(waitFor) }),
    ...(aliases.length > 0 && { hostAliases: Object.fromEntries(aliases) }),
  };
}

function withOwnTexts(template: Template, isolation: Isolation): Template {
  const hasPglogical = listTexts(template).some(({ text }) => text.includes("pglogical"));
  const texts = listTexts(template).map((each) => {
    const takesSecrets = each.kind !== "word" || template.commandSecrets === true;
    const text = withDetachedDatabase(takesSecrets ? withOwnSecrets(each.text, isolation) : each.text, hasPglogical);
    return { ...each, text: template.references === true ? withOwnServices(text, template, isolation) : text };
  });
  return withTexts(template, texts);
}

/** pglogical subscribes with background workers. Other servers keep theirs. */
function withDetachedDatabase(text: string, hasPglogical: boolean): string {
  const detached = text.replaceAll(archiveOption, "$1=off").replaceAll(subscriberOption, "$1=0");
  return hasPglogical ? detached.replaceAll(workerOption, "$1=0") : detached;
}

const withOwnSecrets = (text: string, { secretPaths }: Isolation): string =>
  text.replaceAll(secretPieces, (whole, inner: string = "") => {
    const path = parseSecretReference(inner)?.path ?? "";
    const own = secretPaths.get(path);
    return own === undefined ? whole : `\${secrets:${own}${inner.slice(path.length)}}`;
  });

const withOwnServices = (text: string, template: Template, isolation: Isolation): string =>
  text.replaceAll(serviceReference, (whole, written: string, rest: string) => {
    const reference = parseReference(`services:${written}${rest}`);
    const id = referencedService(template, written);
    if (id === undefined || reference?.kind !== "services") return whole;
    const name = nameInCopy(id, isolation);
    return name === undefined ? deadReferences[reference.part] : `\${services:${name}${rest}}`;
  });

/** The copy has no route whose host its checks could send, and a program may answer only for that host. */
function withVisitorHeaders(template: Template): Template {
  const checks = listChecks(template).flatMap(([section, check]) => {
    const written = new Set(Object.keys(check.headers ?? {}).map((name) => name.toLowerCase()));
    const added = Object.entries(visitorHeaders(template, check)).filter(([name]) => !written.has(name.toLowerCase()));
    return added.length === 0 ? [] : [[section, { ...check, headers: { ...Object.fromEntries(added), ...check.headers } }]];
  });
  return { ...template, ...Object.fromEntries(checks) };
}

function isolateContainer(template: Template, container: NonNullable<Template["container"]>, { names }: Isolation) {
  const { devices: _devices, cdiDevices: _cdiDevices, peerGroup, networkOf, ...kept } = container;
  return {
    ...kept,
    // A deployment gives a preview a group of its own for this name.
    ...(peerGroup !== undefined && { peerGroup: writtenName(template, "peer_group", peerGroup) }),
    ...(networkOf !== undefined && { networkOf: names.get(networkOf) ?? networkOf }),
  };
}

/** The port keeps its numbers inside a container, and at the service's lasting address. */
function unpublish({ host, through: _through, metrics: _metrics, ...port }: Port, { kind }: Template): Port {
  if (host === undefined) return { ...port, private: true };
  return kind === "process" ? { service: host, ...port, private: true } : { to: host, ...port, private: true };
}

/** A reader of a copied service reads that service's copy. Every other entry becomes a volume of its own. */
function isolateVolume(entry: Entry, { names }: Isolation): Entry {
  const { from = "", volume: _volume, replication: _replication, ofApplication, ...own } = entry;
  if (ofApplication !== undefined) return { ...own, ofApplication: {} };
  if (!isReader(entry)) return own;
  const [writer = "", ...slot] = from.split(".");
  const name = names.get(writer);
  return name === undefined ? own : { ...own, from: [name, ...slot].join(".") };
}
