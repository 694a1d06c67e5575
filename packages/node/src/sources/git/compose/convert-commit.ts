/** Shows the commit to the converter as a folder, and takes the steps of `aether deploy compose.yaml`. */
import { dirname, join, relative } from "node:path";
import { serialize } from "node:v8";
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { levelSupports } from "@aether/core/internal/kernel/features";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import type { PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import type { FileEnvironment } from "@aether/core/internal/workloads/file/reader";
import { secretBytesMax } from "@aether/core/internal/workloads/secret/names";
import type { ServiceImage, ServiceImages } from "../../../delivery/compose/convert/conversion.ts";
import { serviceName } from "../../../delivery/compose/convert/names.ts";
import { convertDraft, convertForCluster } from "../../../delivery/compose/for-cluster.ts";
import { listGainedSettings } from "../../../delivery/compose/gained-settings.ts";
import type { Computer } from "../../../delivery/compose/read/computer.ts";
import { readerOf, type FileSystem } from "../../../delivery/compose/read/file-system.ts";
import { absolutePath } from "../../../delivery/compose/read/long-form.ts";
import { readHeading, readProject, type Project } from "../../../delivery/compose/read/project.ts";
import { findProjectFiles } from "../../../delivery/compose/read/project-files.ts";
import { child, ComposeFault } from "../../../delivery/compose/read/tree.ts";
import { listProjectSecrets } from "../../../delivery/compose/project-secrets.ts";
import { nameApplication } from "../../../delivery/compose/application-names.ts";
import { findSecretVariables } from "../../../delivery/compose/secret-variables.ts";
import { listFindings, listWarnedNotes, withKnownStage, type Imported } from "../../../delivery/compose/to-blueprint.ts";
import { noEnvironment } from "../commit-rules.ts";
import type { Ask, ClearSecret, CommitProject, Order, Outcome } from "./questions.ts";

interface Commit {
  /** The folder at which the converter finds the repository. It does not exist on the member. */
  readonly top: string;
  readonly system: FileSystem;
  readonly computer: Computer;
  readonly ask: Ask;
}

/** The leader plans these in its own process. */
const outcomeBytesMax = 2 * 2 ** 20;
const faultsMax = 20;

export function convertCommit({ files, repository, choices }: Order, ask: Ask): Outcome {
  const commit = openCommit(join("/.commit", repository), ask);
  const withoutTop = (text: string): string => text.replaceAll(`${commit.top}/`, "").replaceAll("/.commit/", "../");
  const projects: CommitProject[] = [];
  const faults: PlacedFault[] = [];
  for (const main of files) {
    try {
      projects.push(convertFile(main, choices, commit));
    } catch (error) {
      for (const { file, line, message, remedy } of listFindings(error))
        faults.push({ file: withoutTop(file), line, column: 1, message: withoutTop(message), hint: remedy });
    }
  }
  const outcome = { projects, faults: faults.slice(0, faultsMax) };
  if (serialize(outcome).length > outcomeBytesMax) throw new Error(`they give more than ${outcomeBytesMax / 2 ** 20} MiB`);
  return outcome;
}

function convertFile(file: string, choices: Order["choices"], commit: Commit): CommitProject {
  const { top, computer, ask } = commit;
  const main = join(top, file);
  const request = { files: findProjectFiles(main, [], computer), envFiles: [], profiles: [] };
  const heading = readHeading(request, computer);
  const application = nameApplication(heading, choices);
  const { variables: secretVariables } = findSecretVariables(heading, ask("secrets", heading.tenant), application);
  const project = readProject({ ...request, secretVariables }, computer);
  const input = {
    project,
    computer,
    path: main,
    around: environmentAt(dirname(main), computer),
    choices: withKnownStage(choices, project),
  };
  const draft = convertDraft(input);
  const { name, tenant, renames } = draft.blueprint;
  const cluster = ask("cluster", { name, tenant, ...(renames && { renames }) });
  const imported = convertForCluster({ input, draft, cluster }, readImages(draft.blueprint, project, file, ask));
  const changes = [...imported.routeChanges.map(({ text }) => text), ...listGainedSettings(imported.blueprint, cluster)];
  const sensitiveChanges = changes.map((text) => `${name}: ${text}`);
  const warningCount = listWarnedNotes(imported).length;
  return {
    file,
    blueprint: imported.blueprint,
    secrets: readSecretValues(imported, commit, levelSupports(cluster.featureLevel, "projectValues")),
    // A source's status has room for few lines.
    notes: [
      ...sensitiveChanges,
      ...(warningCount === 0 ? [] : [`${file} has warnings (${warningCount}); to read them: aether validate ${shellWord(file)}`]),
    ],
    sensitiveChanges,
    mergedFiles: request.files.slice(1).map((path) => relative(top, path)),
    emptyStarts: [
      ...imported.emptied.map(({ folder, why }) => `${file}: ${folder} starts empty, because ${why}`),
      ...Array.from(
        imported.hostNameDoubts,
        (service) => `${file}: ${service} gets its hostname, under which it may not find its data`,
      ),
    ],
  };
}

function openCommit(top: string, ask: Ask): Commit {
  // A project is converted several times.
  const contents = new Map<string, Buffer>();
  const system: FileSystem = {
    stat(path) {
      const found = ask("stat", relative(top, path));
      if ("cause" in found) throw new Error(found.cause);
      return found;
    },
    list: (folder) => ask("list", relative(top, folder)),
    read(path) {
      return contents.getOrInsertComputed(path, () => Buffer.from(ask("read", relative(top, path))));
    },
    explain: errorText,
  };
  const explainUnreachable = (path: string): string | undefined => {
    const found = ask("stat", relative(top, path));
    return "cause" in found && found.isMissing !== true ? found.cause : undefined;
  };
  return { top, system, ask, computer: { env: {}, home: "/~", commit: { explainUnreachable }, ...readerOf(system) } };
}

function environmentAt(folder: string, computer: Computer): FileEnvironment {
  const locate = (written: string): string => absolutePath(written, { folder, home: computer.home });
  return {
    ...noEnvironment,
    isFile: (written) => computer.inspect(locate(written))?.isFolder === false,
    isFolder: (written) => computer.inspect(locate(written))?.isFolder === true,
    readText: (written) => computer.readText(locate(written)),
  };
}

/** An image that cannot be read refuses the commit. Without its settings the service would get another spec, and restart. */
function readImages({ services, jobs = [] }: Blueprint, project: Project, file: string, ask: Ask): ServiceImages {
  const images = new Map<string, ServiceImage>();
  for (const [key, service] of project.services) {
    const name = serviceName(project, key);
    const source = [...services, ...jobs]
      .find((part) => part.name === name)
      ?.workload.sources.find((each) => each.key === "image");
    if (source === undefined) continue;
    const answer = ask("image", source, file);
    if ("message" in answer) throw new ComposeFault((child(service, "image") ?? service).place, answer.message, answer.hint);
    images.set(name, answer.settings === undefined ? { fault: "it is a stored artifact" } : { settings: answer.settings });
  }
  return images;
}

function readSecretValues(imported: Imported, { system }: Commit, hasProjectValues: boolean): CommitProject["secrets"] {
  const values = new Map<string, ClearSecret>();
  for (const { name, source, goesWithRelease } of listProjectSecrets(imported)) {
    // The size comes first, so that the leader reads no large file.
    const bytes = source.kind === "text" ? Buffer.byteLength(source.text) : system.stat(source.path).bytes;
    if (bytes > secretBytesMax)
      throw new ComposeFault(imported.originOf(1), `the secret ${name} is larger than 64 KiB`, "shorten it");
    if (bytes === 0) continue;
    const value = source.kind === "text" ? Buffer.from(source.text) : system.read(source.path);
    values.set(name, { value, ...(goesWithRelease && hasProjectValues && { project: imported.blueprint.name }) });
  }
  return values;
}
