/** From the command line to a checked blueprint. */
import { delimiter, dirname, join, relative, resolve } from "node:path";
import { parseBlueprint, type Blueprint, type Choices } from "@aether/core/internal/delivery/blueprint/parse";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import type { Invocation } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { fileEnvironment, withAbsolutePaths } from "../../workloads/workload/file.ts";
import { thisComputer } from "./computer.ts";
import { convertProject, type Converted } from "./convert/blueprint.ts";
import type { Destination } from "./convert/stored-volumes.ts";
import type { ClusterNetwork, Note, ServiceImages } from "./convert/conversion.ts";
import { withoutLabelProxies } from "./convert/labels/routes.ts";
import type { Computer } from "./read/computer.ts";
import { readProject, readVariables, type Project } from "./read/project.ts";
import { ComposeFault } from "./read/tree.ts";

export interface Imported extends Converted {
  /** Where the blueprint would be. Its paths are relative to that. */
  readonly path: string;
  readonly blueprint: Blueprint;
  readonly variables: Project["variables"];
}

const usualNames = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/** `call` has the argument `file` and `composeFlags`. Throws a Failure with all that is refused. */
export function importProject(
  call: Invocation,
  env: Computer["env"],
  choices: Choices = {},
  to?: string,
  destination: Destination = { volumes: [] },
  network?: ClusterNetwork,
  images?: ServiceImages,
): Imported {
  const computer = thisComputer(env);
  const paths = (flag: string) => call.texts(flag).map((path) => resolve(homePath(path)));
  try {
    const named = resolve(homePath(call.args["file"] ?? "."));
    const { files, unread } = findFiles(named, paths("override"), paths("variables"), computer);
    const path = resolve(to ?? join(dirname(files[0] ?? ""), "blueprint.toml"));
    const request = { files, envFiles: paths("variables"), profiles: call.texts("profile") };
    const project = withoutLabelProxies(readProject(request, computer));
    const convert = (target: Destination): Imported | readonly Finding[] => {
      const converted = convertProject(project, computer, dirname(path), choices.name, target, network, images);
      const refusals = converted.notes.filter(({ kind }) => kind === "refused");
      if (refusals.length > 0) return refusals;
      const parsed = parseBlueprint(converted.text, fileEnvironment(path, env), choices);
      if ("ok" in parsed)
        return { ...converted, notes: [...unread, ...converted.notes], path, blueprint: parsed.ok, variables: project.variables };
      return parsed.errors.map(({ line, message, expected }) => {
        const origin = converted.originOf(line);
        return { ...origin, message: `in the blueprint of ${origin.key || "the project"}, ${message}`, remedy: expected };
      });
    };
    return convertForStrategy(convert, destination, choices) ?? convertOrCopy(convert, destination);
  } catch (error) {
    throw error instanceof ComposeFault ? refusal([{ ...error.place, message: error.message, remedy: error.remedy }]) : error;
  }
}

/**
 * 0.6.0 made read-only copies of filled binds, so it took files that are refused with volumes there, such as one with a canary. These get
 * copies still, unless the project has volumes that it would lose by that.
 */
function convertOrCopy(convert: (target: Destination) => Imported | readonly Finding[], destination: Destination): Imported {
  const usual = convert(destination);
  if ("blueprint" in usual) return usual;
  const mounted = [...(destination.running?.values() ?? [])].flatMap(({ volumes }) => volumes);
  const mayCopy = mounted.every(({ seed, path, ofApplication }) => (seed ?? ofApplication) === undefined && path !== "");
  const withCopies = mayCopy ? convert({ ...destination, needsCopies: true }) : usual;
  if (!("blueprint" in withCopies)) throw refusal(usual);
  const causes = usual.map((cause): Note => ({
    ...cause,
    kind: "changed",
    message: `filled binds are read-only copies, or else ${cause.message}`,
  }));
  return { ...withCopies, notes: [...causes, ...withCopies.notes] };
}

/** `--strategy` skips a service with volumes. So filled binds are copies if every service can take the strategy then. Undefined otherwise. */
function convertForStrategy(
  convert: (target: Destination) => Imported | readonly Finding[],
  destination: Destination,
  { strategy = "immediate" }: Choices,
): Imported | undefined {
  if (strategy === "immediate") return undefined;
  const convertWithoutSkips = (target: Destination): Imported | readonly Finding[] => {
    const imported = convert(target);
    if (!("blueprint" in imported) || imported.blueprint.services.every(({ content }) => !content.inPlace)) return imported;
    return [
      { ...imported.originOf(1), message: "two releases cannot run side by side", remedy: "for volumes, leave --strategy out" },
    ];
  };
  try {
    return convertOrCopy(convertWithoutSkips, destination);
  } catch (error) {
    if (error instanceof Failure) return undefined;
    throw error;
  }
}

/** The blueprint with absolute paths. */
export function locateBlueprint({ blueprint, path }: Imported): Blueprint {
  const located = <T extends { readonly workload: ParsedWorkload }>(each: T): T => ({
    ...each,
    workload: withAbsolutePaths(path, each.workload),
  });
  return { ...blueprint, services: blueprint.services.map(located), jobs: (blueprint.jobs ?? []).map(located) };
}

/** As in Compose, a folder's override file counts only if no file is named. */
function findFiles(named: string, overrides: readonly string[], envFiles: readonly string[], computer: Computer) {
  const isFolder = computer.inspect(named)?.isFolder === true;
  const firstOf = (paths: readonly string[]) => paths.find((path) => computer.inspect(path) !== undefined);
  const listed = isFolder
    ? readVariables(named, envFiles, computer)["COMPOSE_FILE"]?.split(delimiter).filter(Boolean)
    : undefined;
  if (listed?.length) return { files: [...listed.map((path) => resolve(named, path)), ...overrides], unread: [] };
  const main = isFolder ? firstOf(usualNames.map((name) => join(named, name))) : named;
  if (main === undefined) throw usage(`there is no compose.yaml in ${printable(named)}`, "name the Compose file");
  const usual = firstOf(["yml", "yaml"].map((ending) => `${main.replace(/\.ya?ml$/, "")}.override.${ending}`));
  if (usual === undefined || overrides.includes(usual)) return { files: [main, ...overrides], unread: [] };
  if (isFolder) return { files: [main, usual, ...overrides], unread: [] };
  const note: Note = {
    kind: "changed",
    file: usual,
    line: 1,
    message: "it is not read, as with compose -f",
    remedy: "add it with --override",
  };
  return { files: [main, ...overrides], unread: [note] };
}

type Finding = Omit<Note, "kind">;

/** Short where it lies below the current folder. */
export const shownPath = (path: string): string => (relative(".", path).startsWith("..") ? path : relative(".", path));
export const findingText = ({ file, line, message }: Finding): string => `${shownPath(file)}:${line}: ${message}`;
export const findingLines = (findings: readonly Finding[]): readonly string[] =>
  findings.flatMap((finding) => [`  ${findingText(finding)}`, `    ${finding.remedy}`]).map(printable);

const refusal = (findings: readonly Finding[]): Failure =>
  usage(
    [`${counted(findings.length, "fault")} in the Compose project:`, ...findingLines(findings)].join("\n"),
    "docs/guides/delivery/compose-keys.md says what is carried over; nothing was changed",
  );
