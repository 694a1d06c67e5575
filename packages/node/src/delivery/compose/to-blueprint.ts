/** From a project to a checked blueprint. Every command and every git source converts here. */
import { dirname } from "node:path";
import { parseBlueprint, type Blueprint, type Choices } from "@aether/core/internal/delivery/blueprint/parse";
import type { FileEnvironment } from "@aether/core/internal/workloads/file/reader";
import { nameApplication } from "./application-names.ts";
import { convertProject, type Converted } from "./convert/blueprint.ts";
import type { ClusterNetwork, Note, ServiceImages } from "./convert/conversion.ts";
import { readProxies } from "./convert/labels/proxies.ts";
import type { Destination } from "./convert/stored-volumes.ts";
import type { Computer } from "./read/computer.ts";
import type { Project } from "./read/project.ts";
import { child, ComposeFault } from "./read/tree.ts";
import { restateFault } from "./convert/blueprint-faults.ts";

export interface ComposeInput {
  readonly project: Project;
  readonly computer: Computer;
  /** Where the blueprint would be, and what lies beside it. */
  readonly path: string;
  readonly around: FileEnvironment;
  readonly choices: Choices;
}

export interface Imported extends Converted {
  /** Where the blueprint would be. Its paths are relative to that. */
  readonly path: string;
  readonly blueprint: Blueprint;
  readonly variables: Project["variables"];
  readonly fileVariables: Project["fileVariables"];
}

export type Finding = Omit<Note, "kind">;

export class ComposeRefusal extends Error {
  readonly findings: readonly Finding[];

  constructor(findings: readonly Finding[]) {
    super(findings[0]?.message);
    this.findings = findings;
  }
}

/** What is wrong with the project. An error that is not the project's fault is thrown again. */
export function listFindings(error: unknown): readonly Finding[] {
  if (error instanceof ComposeRefusal) return error.findings;
  if (error instanceof ComposeFault) return [{ ...error.place, message: error.message, remedy: error.remedy }];
  throw error;
}

/** Throws what `listFindings` explains. */
export function toBlueprint(
  input: ComposeInput,
  destination: Destination = { volumes: [] },
  network?: ClusterNetwork,
  images?: ServiceImages,
): Imported {
  const { computer, path, around, choices } = input;
  const project = readProxies(input.project, computer);
  const convert = (target: Destination): Imported | readonly Finding[] => {
    const converted = convertProject(
      project,
      computer,
      dirname(path),
      nameApplication(project, choices),
      target,
      network,
      images,
    );
    const refusals = converted.notes.filter(({ kind }) => kind === "refused");
    if (refusals.length > 0) return refusals;
    const parsed = parseBlueprint(converted.text, { ...around, isGenerated: true }, choices);
    if ("ok" in parsed)
      return { ...converted, path, blueprint: parsed.ok, variables: project.variables, fileVariables: project.fileVariables };
    return parsed.errors.map((error) => restateFault(error, converted.originOf(error.line), project));
  };
  const imported = blameUnset(
    project,
    () => convertForStrategy(convert, destination, choices) ?? convertOrCopy(convert, destination),
  );
  // These come last, because a refusal within `convert` would be answered with read-only copies.
  const undecided = imported.notes.filter(({ kind }) => kind === "undecided");
  if (undecided.length > 0) throw new ComposeRefusal(undecided);
  return imported;
}

/** A variable that is not set is the likely cause of a refusal, so it comes first. It replaces what is found in its own line. */
function blameUnset({ unset }: Project, convert: () => Imported): Imported {
  try {
    return convert();
  } catch (error) {
    const others = listFindings(error).filter(({ file, line }) =>
      unset.every(({ place }) => place.file !== file || place.line !== line),
    );
    throw new ComposeRefusal([...unset.flatMap(listFindings), ...others]);
  }
}

/** Among many files, a stage is for those that have stages. */
export const withKnownStage = (choices: Choices, { root }: Project): Choices =>
  child(child(root, "x-aether"), "stages") === undefined ? { ...choices, stage: undefined } : choices;

/** The notes of which a deployment warns. */
export const listWarnedNotes = ({ notes }: Imported): readonly Note[] => notes.filter(({ kind }) => kind === "changed");

/** What the plan of a deployment says of the conversion. Services that bind the same file share a line. */
export const listPlanLines = ({ notes }: Imported): readonly string[] => [
  ...new Set(notes.filter(({ kind }) => kind === "assumed").map(({ message }) => message)),
];

/**
 * Some files are refused if their filled binds are volumes, such as one with a canary. These get read-only copies, unless the project has
 * volumes that it would lose by that.
 */
function convertOrCopy(convert: (target: Destination) => Imported | readonly Finding[], destination: Destination): Imported {
  const usual = convert(destination);
  if ("blueprint" in usual) return usual;
  const mounted = [...(destination.running?.values() ?? [])].flatMap(({ volumes }) => volumes);
  const mayCopy = mounted.every(({ seed, path, ofApplication }) => (seed ?? ofApplication) === undefined && path !== "");
  const withCopies = mayCopy ? convert({ ...destination, needsCopies: true }) : usual;
  if (!("blueprint" in withCopies)) throw new ComposeRefusal(usual);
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
    if (error instanceof ComposeRefusal) return undefined;
    throw error;
  }
}
