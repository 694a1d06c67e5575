/** What all parts of a conversion share. A key counts as carried over once it is taken; `reportLeftovers` names the others. */
import { isAbsolute, relative, sep } from "node:path";
import type { Route } from "@aether/core/internal/delivery/routing/spec";
import type { Feature } from "@aether/core/internal/kernel/features";
import { nearest } from "@aether/core/internal/kernel/nearest";
import { projectFolder } from "@aether/core/internal/workloads/secret/names";
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import type { Computer } from "../read/computer.ts";
import { child, ComposeFault, entriesOf, scalarText, toPlain, type Node, type Place } from "../read/tree.ts";
import type { RoutedProject } from "./labels/proxies.ts";
import { explainLeftover, isUnnoticed, serviceKeys } from "./leftovers.ts";

/** A part of the blueprint. Keys that are undefined are left out. */
export type Table = Record<string, unknown>;

export interface Note {
  /**
   * assumed: a line of the plan. It says what Aether has made of a correct entry, where the blueprint alone would not.
   * changed: a warning. This file's services will notice a difference from Compose. refused: there is no blueprint.
   * local: it works from this folder, but may not from a checkout or a git source.
   * secret: a bound file is kept out of the blueprint. The container sees no difference, so a deployment does not repeat that.
   * undecided: the cluster runs it otherwise than the file means, so the file must say which it wants.
   */
  readonly kind: "assumed" | "changed" | "refused" | "local" | "secret" | "undecided";
  readonly file: string;
  readonly line: number;
  readonly message: string;
  readonly remedy: string;
}

/** A secret of the cluster that the blueprint refers to, and where its value is. With neither, it is external, or among the values. */
export interface WantedSecret {
  readonly name: string;
  readonly file?: string | undefined;
  readonly variable?: string | undefined;
}

/** An external volume, or a bound file or folder with content, whose volume would be new and empty. */
export interface EmptiedFolder {
  readonly folder: string;
  /** Why it is not uploaded. */
  readonly why: string;
}

/** Labels publish a host that the running project does not serve, or they no longer give a route that it has. */
export interface RouteChange {
  readonly kind: "opened" | "closed";
  readonly text: string;
}

/** What `aether deploy` knows of its cluster. An import knows nothing. */
export interface ClusterNetwork {
  readonly supports: (feature: Feature) => boolean;
  /** The private network is. */
  readonly isEnforcing: boolean;
  /** Those that each service has now. Undefined if the application does not run. */
  readonly routes?: ReadonlyMap<string, readonly Route[]> | undefined;
  /** Set if the application may not have its nodes' network: what to do about that. */
  readonly hostNetworkRemedy?: string | undefined;
}

/** What is known of a service's image: its settings, or why they could not be read. */
export interface ServiceImage {
  readonly settings?: ImageSettings;
  readonly fault?: string;
  /** The volumes that the service has in the cluster now. */
  readonly mounted?: readonly { readonly name: string; readonly path: string }[];
}

/** By the names that the blueprint gives the services. */
export type ServiceImages = ReadonlyMap<string, ServiceImage>;

/** They are also the folders of its secrets. */
export interface ApplicationNames {
  /** The project's name, or that of `--as`. Stages share the passwords and files in this folder. */
  readonly asWritten: string;
  /** After `x-aether` and the stage. Each application has the other values to itself. */
  readonly name: string;
}

export class Conversion {
  /** Undefined in the first conversion, which finds out what the images are. */
  images: ServiceImages | undefined;
  network: ClusterNetwork | undefined;
  readonly project: RoutedProject;
  readonly computer: Computer;
  readonly notes: Note[] = [];
  readonly secrets = new Map<string, WantedSecret>();
  readonly application: ApplicationNames;
  /** The values of those secrets that stand in variables, commands and configs. Apart from them, since `secrets` is printed. */
  readonly values = new Map<string, string>();
  /** By their paths. */
  readonly emptied = new Map<string, EmptiedFolder>();
  /** The services that get a host name under which their data may not be stored. */
  readonly hostNameDoubts = new Set<string>();
  readonly routeChanges: RouteChange[] = [];
  /** The folder of the blueprint. */
  readonly #target: string;
  /** The mappings that were looked into, with the keys that were taken and the prefix that the others have in `leftovers.ts`. */
  readonly #opened = new Map<Node, { readonly prefix: string; readonly taken: Set<string> }>();

  constructor(project: RoutedProject, computer: Computer, target: string, application: ApplicationNames) {
    this.application = application;
    this.project = project;
    this.computer = computer;
    this.#target = target;
  }

  note(kind: Note["kind"], { file, line }: Place, message: string, remedy: string): undefined {
    if (!this.notes.some((one) => one.file === file && one.line === line && one.message === message))
      this.notes.push({ kind, file, line, message, remedy });
  }

  /** Returns a function that takes the mapping's keys. */
  open(node: Node | undefined, prefix: string): Take {
    const opened = (node && this.#opened.get(node)) ?? { prefix, taken: new Set<string>() };
    if (node !== undefined) this.#opened.set(node, opened);
    return (key) => {
      opened.taken.add(key);
      const found = child(node, key);
      return found?.value === null ? undefined : found;
    };
  }

  reportLeftovers(): void {
    for (const [node, { prefix, taken }] of this.#opened)
      for (const [key, entry] of entriesOf(node)) {
        if (taken.has(key) || key.startsWith("x-") || isUnnoticed(prefix, key, entry)) continue;
        const { place } = entry;
        const { isRefused, remedy } = explainLeftover(prefix, key) ?? {};
        if (remedy === undefined) this.note("refused", place, `${place.key} is not known`, adviseOnUnknownKey(prefix, key));
        else if (isRefused === true) this.note("refused", place, `${place.key} cannot be carried over`, remedy);
        else this.note("changed", place, `${place.key} is left out`, suggestDeployKey(prefix, key) ?? remedy);
      }
  }

  /** A path of this computer, as the blueprint writes it. */
  pathOf(path: string): string {
    const written = relative(this.#target, path).replaceAll(sep, "/");
    return literal(/^\.\.(?:\/|$)/.test(written) || isAbsolute(written) ? written : `./${written}`);
  }
}

/** A misspelt `replicas` would leave the service with one instance. */
function suggestDeployKey(prefix: string, key: string): string | undefined {
  const meant = prefix === "deploy" ? nearest(key, ["replicas", "resources", "restart_policy", "mode"]) : undefined;
  return meant === undefined || meant === key ? undefined : `did you mean ${meant}?`;
}

export type Take = (key: string) => Node | undefined;

export const secretName = (application: string, name: string): string =>
  projectFolder(application) + name.replaceAll(/[^\w.-]/g, "-");

/** Escapes what a blueprint would take for a reference. */
export const literal = (text: string): string => text.replaceAll(/(?<=\$)\$\{|\$\{(?=[a-z]+:(?![-=+?]))/g, () => "$${");

/** The same, but `$${secrets:NAME}` of a Compose file, which Compose reads as `${secrets:NAME}`, becomes a reference. */
export const withSecrets = (text: string): string => literal(text).replaceAll("$${secrets:", () => "${secrets:");

/** The keys of a blueprint that a mapping has below `x-aether`. */
export const overridesOf = (node: Node | undefined): Table =>
  Object.fromEntries(
    [...entriesOf(child(node, "x-aether"))].flatMap(([key, one]) => (one.value === null ? [] : [[key, toPlain(one)]])),
  );

/** Docker counts `512m` in 1024s. Zero is no limit. */
export function sizeOf(node: Node | undefined): string | undefined {
  if (node === undefined) return undefined;
  const [, amount, unit = ""] = /^(\d+(?:\.\d+)?) ?([kmgt]?)i?b?$/i.exec(scalarText(node) ?? "") ?? [];
  if (amount === undefined) throw new ComposeFault(node.place, `${node.place.key} is no size`, "write 512m or 2g");
  const mebibytes = Math.ceil(Number(amount) * 1_024 ** (["", "k", "m", "g", "t"].indexOf(unit.toLowerCase()) - 2));
  if (mebibytes === 0) return undefined;
  return mebibytes % 1_024 === 0 ? `${mebibytes / 1_024}GiB` : `${mebibytes}MiB`;
}

export const unlessEmpty = <T extends object>(some: T): T | undefined => (Object.keys(some).length > 0 ? some : undefined);

/** The private network's refusals suggest these keys of a blueprint, also for a service that came from a Compose file. */
const suggestedKeys = ["uses", "shared_with"];

function adviseOnUnknownKey(prefix: string, key: string): string {
  if (prefix !== "service") return "remove it";
  if (suggestedKeys.includes(key)) return `it is Aether's key, so write it below x-aether: x-aether: { ${key}: [...] }`;
  const near = nearest(key, serviceKeys);
  return near ? `did you mean ${near}?` : "remove it";
}
