/** From the command line to a checked blueprint. */
import { dirname, join, relative, resolve } from "node:path";
import type { Blueprint, Choices } from "@aether/core/internal/delivery/blueprint/parse";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import type { Invocation } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { usage, type Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { fileEnvironment, withAbsolutePaths } from "../../workloads/workload/file.ts";
import { thisComputer } from "./computer.ts";
import type { ClusterNetwork, ServiceImages } from "@aether/node/internal/delivery/compose/convert/conversion";
import type { Destination } from "@aether/node/internal/delivery/compose/convert/stored-volumes";
import type { Computer } from "@aether/node/internal/delivery/compose/read/computer";
import { readProject, type Request } from "@aether/node/internal/delivery/compose/read/project";
import { findFolderFiles, findProjectFiles } from "@aether/node/internal/delivery/compose/read/project-files";
import type { ComposeFault } from "@aether/node/internal/delivery/compose/read/tree";
import {
  listFindings,
  toBlueprint,
  type ComposeInput,
  type Finding,
  type Imported,
} from "@aether/node/internal/delivery/compose/to-blueprint";

/** `call` has the argument `file` and `composeFlags`. Throws a Failure with all that is refused, as the next two functions do. */
export function importProject(
  call: Invocation,
  env: Computer["env"],
  choices: Choices = {},
  to?: string,
  destination?: Destination,
  network?: ClusterNetwork,
  images?: ServiceImages,
): Imported {
  const computer = thisComputer(env);
  const input = readInput(nameFiles(call, computer), computer, choices, to);
  return orRefuse(() => toBlueprint(input, destination, network, images));
}

export function nameFiles(call: Invocation, computer: Computer, file = call.args["file"] ?? "."): Request {
  const paths = (flag: string) => call.texts(flag).map((path) => resolve(homePath(path)));
  const files = orRefuse(() => findFiles(resolve(homePath(file)), paths("override"), paths("variables"), computer));
  return { files, envFiles: paths("variables"), profiles: call.texts("profile") };
}

export function readInput(named: Request, computer: Computer, choices: Choices, to?: string): ComposeInput {
  const path = resolve(to ?? join(dirname(named.files[0] ?? ""), "blueprint.toml"));
  const project = orRefuse(() => readProject(named, computer));
  return { project, computer, path, around: fileEnvironment(path, computer.env), choices };
}

/** An empty value in place of a missing one may open a database to all, or lock its clients out. */
export function refuseUnset(faults: readonly ComposeFault[]): void {
  if (faults.length > 0) throw refusal(faults.flatMap(listFindings));
}

export function orRefuse<T>(convert: () => T): T {
  try {
    return convert();
  } catch (error) {
    throw refusal(listFindings(error));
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

/** A file with `--override` is `compose -f FILE -f OVERRIDE`, which reads no other. */
function findFiles(
  named: string,
  overrides: readonly string[],
  envFiles: readonly string[],
  computer: Computer,
): readonly string[] {
  if (computer.inspect(named)?.isFolder !== true)
    return overrides.length > 0 ? [named, ...overrides] : findProjectFiles(named, envFiles, computer);
  const found = findFolderFiles(named, envFiles, computer);
  if (found.length === 0) throw usage(`there is no compose.yaml in ${printable(named)}`, "name the Compose file");
  return [...found.filter((file) => !overrides.includes(file)), ...overrides];
}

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
