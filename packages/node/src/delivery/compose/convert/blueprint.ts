/** A Compose project as the text of a blueprint: docs/handbook/compose.md. */
import { laid } from "@aether/core/internal/delivery/blueprint/stages";
import { stringify } from "smol-toml";
import { toName } from "@aether/core/internal/workloads/names/to-name";
import type { Computer } from "../read/computer.ts";
import { convertHostName } from "./host-name.ts";
import type { Project } from "../read/project.ts";
import { child, entriesOf, scalarText, textAt, type Node, type Place } from "../read/tree.ts";
import { convertCommand, convertImage, convertPrivileges, convertRestart } from "./container.ts";
import {
  Conversion,
  overridesOf,
  unlessEmpty,
  type ApplicationNames,
  type ClusterNetwork,
  type EmptiedFolder,
  type Note,
  type RouteChange,
  type ServiceImages,
  type Table,
  type Take,
  type WantedSecret,
} from "./conversion.ts";
import { Dependencies } from "./dependencies.ts";
import { noteDifferences } from "./differences.ts";
import { convertEnvironment } from "./environment.ts";
import { convertCheck, type TcpPorts } from "./healthcheck.ts";
import { convertProcessors, keyOf, noteUnreadImages, settingsOf } from "./image-settings.ts";
import { addImageVolumes } from "./image-volumes.ts";
import { recogniseImage } from "./known-images.ts";
import type { RoutedProject } from "./labels/proxies.ts";
import { addLabelledRoutes } from "./labels/routes.ts";
import { mentionedPorts, readMentions } from "./mentions.ts";
import { checkNetworks, convertNetworks } from "./networks.ts";
import { hostAliasesFor, hostNamesOf, ownNamesOf, serviceName } from "./names.ts";
import { hideInOverrides } from "./hidden-values.ts";
import { convertPorts } from "./ports.ts";
import { convertStop } from "./stop.ts";
import type { Destination } from "./stored-volumes.ts";
import { Storage } from "./storage.ts";
import { convertHostAccess, hasHostNetwork, onHostPorts } from "./host-access.ts";
import { convertResources, fillResources } from "./resources.ts";
import { convertSecurityOptions } from "./security-options.ts";
import { showNothing } from "./files.ts";
import { convertCdiDevices } from "./cdi-devices.ts";
import { convertProcessSettings } from "./process-settings.ts";
import { findNetworkOwner, isNetworkOwner, refuseOwnPorts } from "./shared-network.ts";
import { converterLabel } from "@aether/core/internal/old-data/compose-values";

export interface Converted {
  readonly name: string;
  /** Of no use if a note is a refusal. */
  readonly text: string;
  readonly notes: readonly Note[];
  readonly secrets: readonly WantedSecret[];
  /** By the names of their secrets. */
  readonly values: ReadonlyMap<string, string>;
  readonly emptied: readonly EmptiedFolder[];
  readonly hostNameDoubts: ReadonlySet<string>;
  readonly routeChanges: readonly RouteChange[];
  /** What in the Compose file a line of the text comes from. */
  readonly originOf: (line: number) => Place;
}

/** The name of the application, unless `--name` gives another. */
export const applicationName = (project: Pick<Project, "name">): string => toName(project.name, "app");

/** `target`: the folder of the blueprint. Throws a ComposeFault for a value of the wrong form. */
export function convertProject(
  project: RoutedProject,
  computer: Computer,
  target: string,
  application: ApplicationNames,
  destination: Destination = { volumes: [] },
  network?: ClusterNetwork,
  images?: ServiceImages,
): Converted {
  const name = application.asWritten;
  const c = new Conversion(project, computer, target, application);
  c.network = network;
  c.images = images;
  const nameOf = (key: string): string => serviceName(project, key);
  checkTop(c);
  const mentions = new Map([...project.services].map(([key, service]) => [key, readMentions(c, service)]));
  const dependencies = new Dependencies(c, mentions);
  const storage = new Storage(c, name, destination);
  const allMentions = [...mentions.values()].join("\n");
  const tables = new Map<string, Table>();
  for (const [key, service] of project.services) {
    const take = c.open(service, "service");
    takeNames(c, take, key, service);
    const findMentioned = () => hostNamesOf(project, key).flatMap((host) => mentionedPorts(host, allMentions));
    const own = dependencies.jobs.includes(key)
      ? { before: dependencies.waitingFor(key).map(nameOf) }
      : convertServing(c, take, service, findMentioned());
    // A job is never restarted for ever, so this says nothing new of one.
    if (textAt(service, "restart") === "no") take("restart");
    const shown = storage.convert(take, service, nameOf(key));
    if (!dependencies.jobs.includes(key)) addImageVolumes(c, service, nameOf(key), shown, destination);
    const image = convertImage(c, take, service);
    tables.set(key, {
      name: nameOf(key),
      ...image,
      ...convertProcessors(c, take, service, "build" in image),
      ...convertCommand(c, take, nameOf(key)),
      ...convertHostName(c, service, nameOf(key), destination),
      ...convertResources(c, take, service),
      ...convertHostAccess(c, take, service),
      ...convertEnvironment(c, take, nameOf(key)),
      ...convertPrivileges(c, take),
      ...convertSecurityOptions(c, take),
      ...convertCdiDevices(c, take),
      ...convertProcessSettings(c, take, destination),
      ...own,
      ...convertStop(take, settingsOf(c, service)),
      ...convertMembership(project, key, name, dependencies.jobs.includes(key)),
      ...convertNetworks(c, key, service, mentions.get(key) ?? ""),
      ...shown,
    });
  }
  const reachable = listReachable(c, tables, dependencies.jobs);
  for (const [key, table] of tables) {
    const links = convertLinks(project, key, dependencies.linksOf(key, reachable), mentions.get(key) ?? "");
    const service = project.services.get(key);
    tables.set(key, laid({ ...table, ...links }, overridesOf(service && hideInOverrides(c, nameOf(key), service))) as Table);
  }
  const volumes = storage.finish([...tables.values()]);
  for (const table of tables.values()) dropEmptyMounts(table);
  fillDefaults(c, tables, dependencies.jobs);
  noteUnreadImages(c);
  noteDifferences(c, tables);
  c.reportLeftovers();
  const rendered = render(project, convertTop(c, volumes), tables, dependencies.jobs);
  const notes = c.notes.toSorted((a, b) => a.file.localeCompare(b.file) || a.line - b.line);
  const { values, hostNameDoubts, routeChanges } = c;
  const emptied = [...c.emptied.values()];
  return { name, notes, secrets: [...c.secrets.values()], values, hostNameDoubts, routeChanges, emptied, ...rendered };
}

const convertTop = (c: Conversion, volumes: readonly Table[]): Table => ({
  name: applicationName(c.project),
  ...(volumes.length > 0 && { volumes }),
  ...overridesOf(hideInOverrides(c, "x-aether", c.project.root)),
});

function convertLinks(project: Project, key: string, links: ReturnType<Dependencies["linksOf"]>, mentions: string): Table {
  const { uses, waitFor } = links;
  if (uses.length + waitFor.length === 0) return {};
  return {
    uses: unlessEmpty(uses.map((other) => serviceName(project, other))),
    wait_for: waitFor.map((other) => serviceName(project, other)),
    host_aliases: unlessEmpty(hostAliasesFor(project, key, uses, mentions)),
  };
}

/** In the private network a service needs no port for that. */
function listReachable({ project, network }: Conversion, tables: ReadonlyMap<string, Table>, jobs: readonly string[]) {
  const hasPorts = (key: string) => (overridesOf(project.services.get(key))["ports"] ?? tables.get(key)?.["ports"]) !== undefined;
  const hasAddress = (key: string) =>
    network?.isEnforcing === true && tables.get(key)?.["host_network"] !== true && tables.get(key)?.["network_of"] === undefined;
  return [...tables.keys()].filter((key) => hasPorts(key) || (hasAddress(key) && !jobs.includes(key)));
}

/** Call it last, since `Storage.finish` adds to these lists. */
function dropEmptyMounts(table: Table): void {
  for (const list of Object.keys(showNothing())) if (Array.isArray(table[list])) table[list] = unlessEmpty(table[list]);
}

function checkTop(c: Conversion): void {
  const { root, services, warnings } = c.project;
  const take = c.open(root, "top");
  for (const key of ["version", "name", "services", "volumes", "secrets", "configs"]) take(key);
  for (const { place, message, remedy } of warnings) c.note("changed", place, message, remedy);
  if (services.size === 0)
    c.note("refused", root.place, "there is no service to run", "add one below services, or choose a --profile");
  checkNetworks(c, take("networks"));
}

/** names.ts reads them. */
function takeNames(c: Conversion, take: Take, key: string, service: Node): void {
  for (const field of ["profiles", "container_name"]) take(field);
  for (const network of entriesOf(take("networks")).values()) c.open(network, "network-use")("aliases");
  const name = serviceName(c.project, key);
  if (name !== key && !("name" in overridesOf(service)))
    c.note("assumed", service.place, `${key} is named ${name}`, "write that in commands; the other services know both names");
}

/**
 * Compose keeps an image's `VOLUME`s through restarts. The node refuses to lose one that was not read here, or that a later image has.
 * A job keeps nothing, and the volumes of the well-known images are known here.
 */
function convertRequireVolumes(service: Node | undefined): boolean | undefined {
  const dataPath = recogniseImage(service)?.dataPath;
  if (dataPath === undefined) return true;
  // These leave a VOLUME unused: PostgreSQL's when PGDATA is elsewhere, and the one that MongoDB has for a config server.
  const hasUnusedVolume = child(child(service, "environment"), "PGDATA") !== undefined || dataPath === "/data/db";
  return hasUnusedVolume ? false : undefined;
}

function convertMembership(project: Project, key: string, application: string, isJob: boolean): Table {
  return {
    require_volumes: isJob ? undefined : convertRequireVolumes(project.services.get(key)),
    share_network: isNetworkOwner(project, key) || undefined,
    peer_group: application,
    peer_names: unlessEmpty(ownNamesOf(project, key).filter((alias) => alias !== serviceName(project, key))),
  };
}

/** What a job does not have. */
function convertServing(c: Conversion, take: Take, service: Node, mentioned: readonly number[]): Table {
  const deploy = c.open(take("deploy"), "deploy");
  const scale = take("scale");
  const mode = deploy("mode");
  const instances = scalarText(deploy("replicas") ?? scale);
  const isGlobal = scalarText(mode) === "global";
  if (mode !== undefined && !isGlobal && scalarText(mode) !== "replicated")
    c.note(
      "refused",
      mode.place,
      `${mode.place.key} cannot be carried over`,
      'write replicated or global; a job needs a workload file, with type = "job"',
    );
  // Until the cluster seals values itself, this label tells it whose to seal later.
  const isMarked = c.network?.supports("ownLiterals") === false;
  return {
    instances: instances && Number(instances),
    per_node: isGlobal || undefined,
    ...convertListening(c, take, service, mentioned),
    restart: convertRestart(c, take),
    labels: isMarked ? { [converterLabel]: "8" } : undefined,
  };
}

/** Its ports, their routes, and its check. */
function convertListening(c: Conversion, take: Take, service: Node, mentioned: readonly number[]): Table {
  const owner = findNetworkOwner(c.project, service);
  if (owner !== undefined) {
    refuseOwnPorts(c, take, owner);
    return convertCheck(c, take, service, "none");
  }
  const { isFromImage, ...declared } = convertPorts(c, take, service, mentioned);
  const { ports, routes } = addLabelledRoutes(c, take, service, declared);
  // The ports of a shared network may be those of a side container, which waits for its owner to be ready.
  const tcpPorts = isNetworkOwner(c.project, keyOf(c, service)) ? "unsure" : classifyPorts(service, ports, isFromImage);
  return {
    ports: unlessEmpty(hasHostNetwork(c, service) ? onHostPorts(ports) : ports),
    routes,
    ...convertCheck(c, take, service, tcpPorts),
  };
}

/** An image's port may belong to an option that is off, or be moved by a command or a variable. A check of it would never pass. */
function classifyPorts(service: Node, ports: readonly Table[], isFromImage: boolean): TcpPorts {
  const count = ports.filter(({ protocol }) => protocol !== "udp").length;
  if (count === 0) return "none";
  if (!isFromImage) return "sure";
  const hasPortVariable = [...entriesOf(child(service, "environment")).keys()].some((name) => /PORT|LISTEN/i.test(name));
  const isChanged = hasPortVariable || ["command", "entrypoint", "env_file"].some((key) => child(service, key) !== undefined);
  return count === 1 && !isChanged ? "sure" : "unsure";
}

/** The plan shows these as it shows what the file says. */
function fillDefaults(c: Conversion, tables: ReadonlyMap<string, Table>, jobs: readonly string[]): void {
  fillResources(c, tables);
  for (const [key, table] of tables) if (!jobs.includes(key)) table["restart"] ??= { when: "on-failure" };
}

function render({ root, services }: Project, top: Table, tables: ReadonlyMap<string, Table>, jobs: readonly string[]) {
  const entry = (list: string, key: string) => ({
    text: stringify({ [list]: [tables.get(key)] }),
    origin: services.get(key) ?? root,
  });
  const parts = [
    { text: stringify(top), origin: child(root, "x-aether") ?? root },
    ...[...tables.keys()].flatMap((key) => (jobs.includes(key) ? [] : entry("services", key))),
    ...jobs.map((key) => entry("jobs", key)),
  ].map(({ text, origin }) => ({ lines: [...text.trim().split("\n"), ""], place: origin.place }));
  const places = parts.flatMap(({ lines, place }) => lines.map(() => place));
  return {
    text: parts.flatMap(({ lines }) => lines).join("\n"),
    originOf: (line: number): Place => places[line - 1] ?? root.place,
  };
}
