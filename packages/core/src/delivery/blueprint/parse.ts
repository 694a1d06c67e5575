/** Reads a blueprint (docs/reference/blueprint-toml.md). Pure. All errors are reported at once, each with its place and a remedy. */
import type { Path } from "../../config/toml/positions.ts";
import { locateFaults, parseTomlFile, remedies, type ConfigError } from "../../config/toml/file.ts";
import type { CopyDeclaration } from "../copies/commands.ts";
import { servicesMax } from "../deployment/events.ts";
import { jobsMax } from "../release/job.ts";
import type { Strategy } from "../release/rollout.ts";
import { routeText } from "../routing/plan.ts";
import { WorkloadReader, type FileEnvironment } from "../../workloads/file/reader.ts";
import { sectionsByName, topKeys } from "../../workloads/file/schema.ts";
import { declareCopy, readCopyNames, type CopyNames } from "./copy.ts";
import { withDataName } from "./data-name.ts";
import { readJobs, type ParsedJob } from "./job.ts";
import { translate } from "./original-form.ts";
import { readScaling } from "./scaling.ts";
import { applicationKeys } from "./schema.ts";
import { readService, type ParsedService } from "./service.ts";
import { applyStage } from "./stages.ts";
import { readDeployment, readList, readTable, type Table } from "./tables.ts";
import type { Renames } from "../rename/commands.ts";
import { readRenames } from "./renames.ts";
import { shareVolumes } from "./volumes.ts";
import { checkMounts } from "./mount-faults.ts";
import { findNetworkSharingFault } from "../release/shared-networks.ts";
import { toSpec } from "../../workloads/file/to-spec.ts";

export interface Blueprint {
  readonly name: string;
  readonly tenant: string | undefined;
  readonly stage?: string | undefined;
  /** Absent where the application is no copy, and the blueprint says nothing of copies. */
  readonly copy?: CopyDeclaration;
  readonly services: readonly ParsedService[];
  readonly jobs?: readonly ParsedJob[];
  readonly renames?: Renames;
  readonly warnings: readonly string[];
}

/** From the command line. */
export interface Choices {
  /** In place of the name in the file. */
  readonly name?: string | undefined;
  readonly stage?: string | undefined;
  readonly strategy?: Strategy | undefined;
}

type Parsed = { readonly ok: Blueprint } | { readonly errors: readonly ConfigError[] };

/** An error's `expected` is its remedy. */
export function parseBlueprint(text: string, around: FileEnvironment, { name, stage: chosen, strategy }: Choices = {}): Parsed {
  const parsed = parseTomlFile(text, remedies('name = "shop"'));
  if ("error" in parsed) return { errors: [parsed.error] };
  const { tree: written, positions } = parsed;
  // The original Aether's form, in which services are "slices", is translated first. Then the chosen stage is laid over the rest.
  const translated = translate(written);
  const stage = chosen ?? (typeof written["stage"] === "string" ? written["stage"] : undefined);
  const staged = applyStage(translated.tree, stage);
  const names = readCopyNames(translated.tree, staged.tree, around, { name, stage });
  const reader = new WorkloadReader(names.around);
  const volumes = shareVolumes(reader, { ...withDataName(staged.tree, names.dataName), ...(name !== undefined && { name }) });
  const blueprint = checkMounts(reader, volumes, readBlueprint(reader, volumes.tree, names, strategy, translated.slices));
  const renames = readRenames(reader, translated.tree, stage, blueprint);

  /**
   * Where a key of the merged tree stands in the file. It may come from the chosen stage, and a variable in a service's environment may
   * come from the application's. The first of these places that is written wins.
   */
  const locateKey = (path: Path): Path => {
    const isListed = path[0] === "services" || path[0] === "jobs";
    const paths = isListed && path[2] === "environment" ? [path, path.slice(2)] : [path];
    const places = paths.flatMap((each) => {
      // A stage only overrides keys, so a fault of a whole service or job is shown where that is declared.
      const isWholeEntry = isListed && each[0] === path[0] && each.length <= 2;
      return [...(isWholeEntry ? [] : [staged.placeOf(each)]), translated.placeOf(each)];
    });
    return places.find((place) => place !== undefined && positions.has(place)) ?? translated.placeOf(path);
  };
  const faults = [
    ...translated.faults,
    ...staged.faults,
    ...reader.faults.map((fault) => ({ ...fault, path: locateKey(volumes.placeOf(fault.path)) })),
  ];
  const hasSlices = (translated.slices?.size ?? 0) > 0;
  const isUnrouted = hasSlices && blueprint.services.every(({ content }) => content.routes.length === 0);
  const unrouted = isUnrouted ? ['no slice has a route, so no entrance leads to any; add [[slices.routes]] with path = "/"'] : [];
  if (faults.length === 0)
    return {
      ok: { ...blueprint, ...renames, ...(stage !== undefined && { stage }), warnings: [...translated.warnings, ...unrouted] },
    };
  const distinct = new Map(faults.map((fault) => [`${fault.path.join(".")} ${fault.message}`, fault]));
  return { errors: locateFaults([...distinct.values()], positions) };
}

function readBlueprint(
  reader: WorkloadReader,
  tree: Table,
  names: CopyNames,
  strategy: Strategy | undefined,
  slices: ReadonlySet<number> | undefined,
): Omit<Blueprint, "warnings"> {
  const others = ["services", "jobs", "deployment", "scaling", "environment", "stages"];
  // Keys of a workload file that stand at the top of the blueprint.
  const strays = Object.keys(tree).filter(
    (key) =>
      (Object.hasOwn(topKeys, key) || sectionsByName.has(key)) && !Object.hasOwn(applicationKeys, key) && !others.includes(key),
  );
  for (const key of strays)
    reader.fault([key], `${key} belongs to a service`, "move it below [[services]]; or run this file with: aether run FILE");
  const top = Object.fromEntries(Object.entries(tree).filter(([key]) => !strays.includes(key)));
  const keys = readTable(reader, top, applicationKeys, [], others);
  const { name = "", version, tenant, failover: failoverMs } = keys;
  const { around, written = name } = names;
  const tables = readList(reader, tree["services"], ["services"], "[[services]]", servicesMax);
  if (tables.length === 0 && !reader.faults.some(({ path }) => path[0] === "services"))
    reader.fault(
      ["services"],
      "the blueprint has no service",
      'write [[services]], and below it name = "web" and artifact = "./web.jar"',
    );
  const deployment = readDeployment(reader, tree["deployment"], ["deployment"]);
  // A single service takes the application's name, if that is short enough. "service" stands in for a missing one, which has its own fault.
  const defaultName = tables.length === 1 && written.length <= 32 ? written || "service" : undefined;
  const scaling = readScaling(reader, tree["scaling"], ["scaling"]);
  const shared = { around, version, deployment, scaling, strategy, defaultName, failoverMs, environment: tree["environment"] };
  const services = tables.map((table, at) =>
    readService(reader, table, ["services", at], { ...shared, isSlice: slices?.has(at) }),
  );

  const seen = new Set<string>();
  const requireUnique = (what: string, path: Path): void => {
    if (seen.has(what) && !reader.faults.some((fault) => path.every((part, at) => fault.path[at] === part)))
      reader.fault(path, `${what} is there twice`, "change or remove one");
    seen.add(what);
  };
  for (const [at, { name: own, content }] of services.entries()) {
    requireUnique(`the service ${own}`, ["services", at, "name"]);
    for (const [place, route] of content.routes.entries())
      requireUnique(`the route ${routeText(route)}`, ["services", at, "routes", place]);
  }
  const jobs = readJobs(reader, readList(reader, tree["jobs"], ["jobs"], "[[jobs]]", jobsMax), services, shared);
  checkSharedNetworks(reader, { services, jobs });
  const copy = declareCopy(keys, names);
  return { name, tenant, ...(Object.keys(copy).length > 0 && { copy }), services, ...(jobs.length > 0 && { jobs }) };
}

function checkSharedNetworks(reader: WorkloadReader, { services, jobs = [] }: Pick<Blueprint, "services" | "jobs">): void {
  const parts = [
    ...services.map(({ name, workload, settings }, at) => {
      return {
        name,
        spec: toSpec(workload.file, {}),
        instances: settings.scaling?.max ?? settings.instances,
        path: ["services", at],
      };
    }),
    ...jobs.map(({ name, workload }, at) => ({ name, spec: toSpec(workload.file, {}), instances: 1, path: ["jobs", at] })),
  ];
  for (const part of parts) {
    const fault = findNetworkSharingFault(part, parts);
    const key = part.spec.template.container?.networkOf === undefined ? "share_network" : "network_of";
    if (fault !== undefined) reader.fault([...part.path, key], fault.message, fault.hint);
  }
}
