/** Reads files of all kinds into objects. Pure: whoever has the files says what lies beside them, and pins what they name. */
import { isTable, locateFaults, type ConfigError } from "../../config/toml/file.ts";
import type { Path } from "../../config/toml/positions.ts";
import { declaredJob } from "../../delivery/blueprint/job.ts";
import { fitPart, type ReadCluster } from "../../delivery/blueprint/machine-disks.ts";
import { parseBlueprint, type Blueprint } from "../../delivery/blueprint/parse.ts";
import type { ParsedScaling } from "../../delivery/blueprint/scaling.ts";
import { declaredService } from "../../delivery/blueprint/service.ts";
import type { DeclaredApplication } from "../../delivery/blueprint/write.ts";
import type { ScalingPolicy } from "../../delivery/scaling/policy.ts";
import { kinds } from "../../metal/fleet-file/kinds.ts";
import { readTables, type Document, type PlacedFault } from "../../metal/fleet-file/read.ts";
import { fileKeyOf } from "../../metal/objects/keys.ts";
import { readWorkloadTree, type ParsedWorkload } from "../../workloads/file/parse.ts";
import type { FileEnvironment } from "../../workloads/file/reader.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { idOf, objectText, type Named } from "../object/object.ts";
import { kindsOfTree, type FileKind } from "./file-kinds.ts";
import { certificate, type ObjectTable } from "./table.ts";
import { objectTables } from "./tables.ts";

export interface TextDocument extends Document {
  readonly text: string;
}

/** What the paths, artifacts and image tags of an object stand for. */
export interface Pins {
  readonly spec: (workload: ParsedWorkload) => WorkloadSpec;
  readonly policy: (scaling: ParsedScaling) => ScalingPolicy;
}

export interface FileObject extends Named {
  readonly document: Document;
  /** Where it stands in that file. */
  readonly path: Path;
  /** What `build` will ask its pins for. */
  readonly workloads: readonly ParsedWorkload[];
  readonly scalings: readonly ParsedScaling[];
  /** Of a blueprint: one of `workloads` with what its file leaves to the cluster. */
  readonly fit?: (at: number, readCluster: ReadCluster) => Promise<ParsedWorkload> | undefined;
  /** Its spec in the stored form. */
  readonly build: (pins: Pins) => unknown;
}

export interface ReadFiles {
  /** Valid only without faults. */
  readonly objects: readonly FileObject[];
  /** Files of a cluster are not read here: they need secrets, and are no objects. */
  readonly clusters: readonly Document[];
  readonly faults: readonly PlacedFault[];
  readonly warnings: readonly string[];
}

export interface ReadOptions {
  readonly around: (file: string) => FileEnvironment;
  /** For the blueprints that have stages. */
  readonly stage?: string | undefined;
  /** The name of the one blueprint among the files, in place of its own. Files of other kinds are then left out. */
  readonly name?: string | undefined;
  /** Nothing is pruned, so an empty file removes nothing, and gives only a warning. */
  readonly allowsEmpty?: boolean;
}

export function readFiles(documents: readonly TextDocument[], options: ReadOptions): ReadFiles {
  if (options.name !== undefined) return readCopy(documents, options);
  const byKind = Object.groupBy(documents, kindOf);
  const parts = [
    readFleetFiles(byKind["fleet file"] ?? [], options),
    ...(byKind["workload file"] ?? []).map((document) => readWorkload(document, options)),
    ...(byKind.blueprint ?? []).map((document) => readApplication(document, options)),
  ];
  const objects = parts.flatMap((part) => part.objects);
  const empty = documents.filter(declaresNothing);
  const refused = options.allowsEmpty === true ? [] : empty;
  return {
    objects,
    clusters: byKind["cluster file"] ?? [],
    faults: [...refused.map(refuseEmpty), ...parts.flatMap((part) => part.faults), ...repeatedObjects(objects)],
    warnings: [...empty.map(({ file }) => `${file} declares nothing; ${emptyHint}`), ...parts.flatMap((part) => part.warnings)],
  };
}

/** Other objects have no second name. A branch that applied them would change those of production. */
function readCopy(documents: readonly TextDocument[], options: ReadOptions): ReadFiles {
  const { blueprints = [], others = [] } = Object.groupBy(documents, (each) =>
    kindOf(each) === "blueprint" ? "blueprints" : "others",
  );
  const parts = blueprints.map((document) => readApplication(document, options));
  const objects = parts.flatMap((part) => part.objects);
  return {
    objects,
    clusters: [],
    faults: [...parts.flatMap((part) => part.faults), ...repeatedObjects(objects)],
    warnings: [...parts.flatMap((part) => part.warnings), ...others.map(({ file }) => noteLeftOutOfCopy(file))],
  };
}

export const noteLeftOutOfCopy = (file: string): string => `${file} is left out: only a blueprint is deployed under another name`;

/** Only fleet files may be JSON. A file that shows no kind gets the faults of a fleet file, unless it has a name. */
export function kindOf({ file, text, tree }: TextDocument): FileKind {
  if ("cluster" in tree) return "cluster file";
  if (/^\s*\{/.test(text) || /\.json$/i.test(file)) return "fleet file";
  return kindsOfTree(tree).find((kind) => kind !== "cluster file") ?? ("name" in tree ? "workload file" : "fleet file");
}

/** JSON is exempt, because somebody has written its `{}`. */
export const declaresNothing = ({ text, tree }: TextDocument): boolean => Object.keys(tree).length === 0 && !/^\s*\{/.test(text);

const emptyHint = "check what has written it, or delete it; a file that is meant to have no objects needs the line [classes]";

/** A generator that fails leaves an empty file, and pruning would then remove what the file had. */
const refuseEmpty = ({ file }: TextDocument): PlacedFault => ({
  file,
  line: 1,
  column: 1,
  message: "this file declares nothing",
  hint: emptyHint,
});

type Part = Omit<ReadFiles, "clusters">;

/** All tables of fleet files. */
export const fleetTables: Readonly<Record<string, (typeof kinds)[keyof typeof kinds] | ObjectTable>> = {
  ...kinds,
  ...objectTables,
};

function readFleetFiles(documents: readonly Document[], { around }: ReadOptions): Part {
  const included = documents.map((document) => {
    const tree = Object.entries(document.tree).map(([key, value]): [string, unknown] => [
      key,
      key === "receivers" || key === "fencing" ? withAuthorities(value, around(document.file)) : value,
    ]);
    return { ...document, tree: Object.fromEntries(tree) };
  });
  const { found, faults } = readTables(included, fleetTables);
  const objects = Object.entries(fleetTables).flatMap(([key, table]) =>
    Array.from(found.get(key) ?? [], ([name, { spec, document }]): FileObject => {
      const build = () => ("toSpec" in table ? table.toSpec(spec) : spec);
      return { kind: table.noun, name, document, path: [fileKeyOf(key), name], workloads: [], scalings: [], build };
    }),
  );
  return { objects, faults, warnings: [] };
}

/** Replaces each `ca` that names a file by the certificates in it. What is neither stays, for the reader to refuse. */
function withAuthorities(value: unknown, around: FileEnvironment): unknown {
  if (Array.isArray(value)) return value.map((item) => withAuthorities(item, around));
  if (!isTable(value)) return value;
  const entries = Object.entries(value).map(([key, inner]) => {
    if (key !== "ca" || typeof inner !== "string" || inner.includes("-----")) return [key, withAuthorities(inner, around)];
    const text = around.readText(inner);
    return [key, (typeof text === "string" ? text.match(certificate)?.join("\n").concat("\n") : undefined) ?? inner];
  });
  return Object.fromEntries(entries);
}

const failed = ({ file }: Document, errors: readonly ConfigError[]): Part => ({
  objects: [],
  faults: errors.map(({ line, column, message, expected }) => ({ file, line, column, message, hint: expected })),
  warnings: [],
});

function readWorkload(document: Document, { around }: ReadOptions): Part {
  const stem = document.file.replace(/^.*\//, "").replace(/\.[^.]*$/, "");
  const { workload, faults } = readWorkloadTree(document.tree, around(document.file), stem);
  if (faults.length > 0) return failed(document, locateFaults(faults, document.positions));
  const { name, warnings = [] } = workload;
  const build = (pins: Pins) => pins.spec(workload);
  return {
    objects: [{ kind: "workload", name, document, path: ["name"], workloads: [workload], scalings: [], build }],
    faults: [],
    warnings: warnings.map((warning) => `${name}: ${warning}`),
  };
}

function readApplication(document: TextDocument, { around, stage: chosen, name: chosenName }: ReadOptions): Part {
  const parsed = parseBlueprint(document.text, around(document.file), {
    name: chosenName,
    stage: "stages" in document.tree ? chosen : undefined,
  });
  return "errors" in parsed ? failed(document, parsed.errors) : declareApplication(document, parsed.ok);
}

/** The blueprint's paths are relative to the Compose file. A fault of the whole application stands at that file's first line. */
export function declareComposeProject(file: string, blueprint: Blueprint): Part {
  const positions = { of: () => ({ line: 1, column: 1 }), has: () => false };
  return declareApplication({ file, tree: {}, positions }, blueprint);
}

function declareApplication(document: Document, blueprint: Blueprint): Part {
  const { name, tenant, stage, copy, services, jobs = [], warnings } = blueprint;
  const build = (pins: Pins): DeclaredApplication => {
    const specOf = (workload: ParsedWorkload) => ({ ...pins.spec(workload), ...(tenant !== undefined && { tenant }) });
    return {
      ...(tenant !== undefined && { tenant }),
      ...(stage !== undefined && { stage }),
      ...copy,
      ...(blueprint.renames && { renames: blueprint.renames }),
      services: services.map((service) => {
        const settings = { ...service.settings, ...(service.scaling && { scaling: pins.policy(service.scaling) }) };
        return declaredService({ ...service, settings }, specOf(service.workload));
      }),
      ...(jobs.length > 0 && { jobs: jobs.map((job) => declaredJob(job, specOf(job.workload))) }),
    };
  };
  const parts = [...services, ...jobs];
  const workloads = parts.map(({ workload }) => workload);
  const scalings = services.flatMap(({ scaling }) => scaling ?? []);
  const fit = (at: number, readCluster: ReadCluster) => parts[at] && fitPart(blueprint, parts[at], readCluster);
  return {
    objects: [{ kind: "application", name, document, path: ["name"], workloads, scalings, fit, build }],
    faults: [],
    warnings: [
      ...warnings.map((warning) => `${name}: ${warning}`),
      ...parts.flatMap((part) => (part.workload.warnings ?? []).map((warning) => `${part.name}: ${warning}`)),
    ],
  };
}

export function repeatedObjects(objects: readonly FileObject[]): readonly PlacedFault[] {
  return [...Map.groupBy(objects, idOf).values()].flatMap(([first, ...others]) =>
    others.map((each) =>
      placeAt(each, { message: `${objectText(each)} is also in ${first?.document.file}`, hint: "keep one of the two" }),
    ),
  );
}

/** Puts a fault at the object's line, or at `path` of its file. */
export function placeAt(
  { document, path: own }: FileObject,
  { message, hint, path = [] }: Pick<PlacedFault, "message" | "hint"> & { readonly path?: Path },
): PlacedFault {
  return { file: document.file, ...document.positions.of(path.length === 0 ? own : path), message, hint };
}
