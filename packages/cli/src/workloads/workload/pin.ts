/** Turns the paths, names and tags of a workload file into digests. */
import { existsSync } from "node:fs";
import { basename } from "node:path";
import { parentOf } from "@aether/core/internal/storage/job/state";
import { inferKind } from "@aether/core/internal/workloads/file/dependent-defaults";
import { fitToCluster, dependsOnCluster, type ClusterFacts } from "@aether/core/internal/workloads/file/machine-disks";
import { isDiskImage, type ParsedWorkload, type Source } from "@aether/core/internal/workloads/file/parse";
import { toSpec, type Pinned } from "@aether/core/internal/workloads/file/to-spec";
import { listFeatureUses } from "@aether/core/internal/workloads/spec/feature-uses";
import { fitBackupToLevel } from "@aether/core/internal/workloads/spec/backup-keys";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { digestOfFile } from "@aether/node/internal/agent/workloads/artifacts/folder";
import { resolveArtifact, uploadArtifact, withUploadFile } from "../artifact/artifacts.ts";
import { buildForNodes, expectProcessor, readArchiveSettings, readBuiltProcessors } from "../artifact/image-processors.ts";
import { readKnownProcessors, readProcessors } from "../artifact/processors.ts";
import { expectCommand, expectRunnable, type OnlyOn, type Processors } from "../artifact/runnable.ts";
import type { Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { readFeatureLevel, requireFeatures } from "../../base/context/require-feature-level.ts";
import { ownTenant } from "../../base/pki/person.ts";
import { nullIfNotFound, readWorkload } from "../../base/placement/read.ts";
import { Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { noteIfSlow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { withRoomForImage } from "./root-size.ts";
import { chooseProcessors, findId, readRunningForm } from "./running-form.ts";
import { warn } from "./warnings.ts";
import { withVolumesRequired } from "@aether/core/internal/workloads/spec/required-volumes";

/** What has been asked or hashed for earlier workloads of the same command. So a name stands for one version in all of them. */
export type Pins = Map<string, Promise<unknown>>;

interface Pin {
  readonly content: Pinned["image"];
  readonly onlyOn?: OnlyOn;
}

/** `asCommit`: as for a git source, a folder counts without what git ignores, and the size of a machine's image is not read. */
export async function pinnedSpec(
  workload: ParsedWorkload,
  connection: Connection,
  shell: Shell,
  uploads: boolean,
  known: Pins = new Map(),
  asCommit = false,
): Promise<WorkloadSpec> {
  const { name: fullName, sources, knownImages = {}, unneededImages = [] } = workload;
  const file = asCommit ? workload.file : await withRoomForImage(workload);
  const remembered = rememberIn(known);
  const tenant = await remembered("tenant", () => ownTenant(connection.context));
  const pinFile = async (path: string) =>
    uploads ? uploadArtifact(connection, shell, path) : { digest: await digestOfFile(path), name: basename(path) };
  const { pool } = toSpec(file, {}).constraints;
  const processors = () => remembered(["processors", pool], () => readProcessors(connection.api, pool));
  const level = () => remembered("level", () => readFeatureLevel(connection.api));
  const running = () => remembered(["running", fullName], () => readRunningForm(connection.api, fullName));
  const runningTemplate = () => remembered(["template", fullName], async () => (await running())?.template);
  const pinArchive = async (path: string, name: string): Promise<Pin> => ({
    onlyOn: await expectProcessor(name, file, processors, () => readArchiveSettings(path)),
    content: await withUploadFile(path, pinFile, asCommit),
  });
  const pin = async ({ key, from, text }: Source): Promise<Pin> => {
    if (isGoneImage(file, { key, from, text })) return { content: knownImages[key] ?? refuseGoneImage(text) };
    if (from === "file" && (await isUnneededImage(text, knownImages[key], unneededImages))) return { content: knownImages[key] };
    if (from === "file" && key === "image" && inferKind(file) === "container") return pinArchive(text, basename(text));
    if (from === "file" && key === "artifact") return withRunnable(file, text, processors, pinFile, asCommit);
    if (from === "file") return { content: await withUploadFile(text, pinFile, asCommit) };
    if (from === "build") {
      const archive = await buildForNodes(
        text,
        file,
        async () => readKnownProcessors(connection.api, pool, (await running())?.nodes),
        shell,
      );
      return { ...(await pinArchive(archive, `the image of ${text}`)), onlyOn: await readBuiltProcessors(archive) };
    }
    if (from === "registry") {
      const { readRegistrySettings } = await import("../registry/image-settings.ts");
      const reference = await pinTag(text, file.tenant ?? tenant, connection.api, shell, known);
      // A name with a digest needs no answer from the registry.
      if (text.includes("@") && file.processors === undefined) return { content: { reference } };
      const readSettings = () => noteIfSlow(shell, waitingText(text), readRegistrySettings(reference, shell));
      return { content: { reference }, onlyOn: await expectProcessor(text, file, processors, readSettings) };
    }
    return { content: await pinStored(connection, file, { key, from, text }, knownImages[key]) };
  };
  const pinned: Pinned = {};
  let onlyOn: OnlyOn;
  // Builds and uploads take longest, so a wrong name is found before them.
  for (const source of sources.toSorted((a, b) => isSlow(a) - isSlow(b))) {
    const use = isSlow(source) ? [uploads, source.key, file.build, file.command, file.init, file.unpack] : [file.tenant];
    const nodes = source.from === "artifact" || [pool, file.processors];
    // A build is for the processor that its workload runs on. `buildImage` shares the builds that turn out to be the same.
    const builtFor = source.from === "build" ? fullName : null;
    const asked = [source.from, source.text, use, nodes, builtFor, knownImages[source.key], unneededImages];
    const found = await remembered(asked, () => pin(source));
    Object.assign(pinned, { [source.key]: found.content });
    onlyOn ??= found.onlyOn;
  }
  // A git source stores what its file says, and its plan must show the same.
  const isChosenHere = !asCommit && file.processors === undefined && sources.length > 0 && inferKind(file) !== "vm";
  const written = toSpec(file, pinned);
  const chosen = isChosenHere
    ? chooseProcessors(written.template, await runningTemplate(), onlyOn, await processors())
    : undefined;
  const spec = await fitToLevel(chosen === undefined ? written : toSpec({ ...file, processors: chosen }, pinned), file, level);
  if (sources.some(({ key, from }) => key === "artifact" && from !== "file")) expectCommand(spec.template, file.unpack);
  await requireLevels(connection.api, spec, known);
  return { ...(tenant !== undefined && { tenant }), ...spec };
}

/** Asks the registry once in a command. */
export async function pinTag(image: string, tenant: string | undefined, api: Api, shell: Shell, known: Pins): Promise<string> {
  const { pinWorkloadImage } = await import("../registry/pin-image.ts");
  const ask = () => noteIfSlow(shell, waitingText(image), pinWorkloadImage(image, tenant, api, shell));
  return rememberIn(known)(["tag", image, tenant], ask);
}

const waitingText = (image: string): string => `waiting for the registry of ${printable(image)}`;

/** Spares {@link pinnedSpec} its requests for what this workload runs today. Undefined: it is new. */
export function rememberTemplate(known: Pins, fullName: string, template: Template | undefined): void {
  void rememberIn(known)(["template", fullName], async () => template);
}

const isSlow = ({ from }: Source): number => Number(from === "file" || from === "build");

const rememberIn =
  (known: Pins) =>
  <A>(what: unknown, find: () => Promise<A>): Promise<A> => {
    const key = JSON.stringify(what);
    if (!known.has(key)) known.set(key, find());
    return known.get(key) as Promise<A>;
  };

async function requireLevels(api: Api, spec: WorkloadSpec, known: Pins): Promise<void> {
  const remembered = rememberIn(known);
  const uses = listFeatureUses(spec);
  await remembered(uses, () => requireFeatures(api, uses));
}

/** Adds the default that needs a level. Leaves out what a cluster cannot store until its upgrade is finalized. */
async function fitToLevel(written: WorkloadSpec, file: ParsedWorkload["file"], readLevel: () => Promise<number>) {
  const spec = await withVolumesRequired(written, file, readLevel);
  return spec.backup === undefined ? spec : fitBackupToLevel(spec, await readLevel());
}

/** `known` stands in for a machine's image that the cluster has released. */
const pinStored = (connection: Connection, file: ParsedWorkload["file"], { key, text }: Source, known: Pinned["image"]) =>
  resolveArtifact(connection, text).catch((error: unknown) => {
    if (!(error instanceof Failure) || error.reason !== "not_found") throw error;
    if (known !== undefined) return known;
    const other =
      inferKind(file) === "container" && key === "image"
        ? `for Docker Hub's image, write docker.io/library/${text}`
        : "no file has that name either";
    throw new Failure(error.code, error.message, `${other}; see: aether artifact list`, error.reason);
  });

/** `workload` is an id or a full name. */
export async function readClusterFacts({ api }: Connection, workload: string): Promise<ClusterFacts> {
  const featureLevel = await readFeatureLevel(api);
  const id = workload.includes("/") ? await findId(api, workload) : workload;
  const shown = id === undefined ? null : await readWorkload(api, id).catch(nullIfNotFound);
  if (shown === null) return { featureLevel, existing: undefined };
  // The API does not say whether the volume of an instance that does not run has data.
  const running = new Set(shown.instances.flatMap(({ name, state }) => (state === "running" ? name : [])));
  const usedVolumes = shown.volumes.flatMap(({ id: volume, deleting }) =>
    !deleting && running.has(parentOf(volume)) ? volume : [],
  );
  return { featureLevel, existing: shown.spec, isRemoved: shown.state === "removed", usedVolumes };
}

/** Whether the file is still the image that the machine was made from, and no volume needs that any more. */
async function isUnneededImage(path: string, known: Pinned["image"], unneeded: readonly string[]): Promise<boolean> {
  if (known === undefined || !("digest" in known) || !unneeded.includes(known.digest)) return false;
  return (await digestOfFile(path)) === known.digest;
}

/** A machine's file leaves the driver of its disks, the grace of a singleton, and images that are gone, to the cluster. */
export async function fitFile(parsed: ParsedWorkload, connection: Connection, shell: Shell): Promise<ParsedWorkload> {
  if (!dependsOnCluster(parsed.file)) return parsed;
  const fitted = fitToCluster(parsed, await readClusterFacts(connection, parsed.name));
  // The file's own warnings have been printed.
  warn(shell, fitted.warnings?.slice(parsed.warnings?.length));
  return fitted;
}

const isGoneImage = (file: ParsedWorkload["file"], { key, from, text }: Source): boolean =>
  from === "file" && isDiskImage(file, key) && !existsSync(text);

function refuseGoneImage(path: string): never {
  throw usage(`there is no file ${printable(path)}`, "write its path relative to the workload file");
}

/** What a dry run can tell of a local artifact without a cluster. */
export async function checkLocalArtifact({ file, sources }: ParsedWorkload): Promise<void> {
  for (const source of sources) if (isGoneImage(file, source)) refuseGoneImage(source.text);
  const path = sources.find(({ key, from }) => key === "artifact" && from === "file")?.text;
  if (path !== undefined)
    await withRunnable(
      file,
      path,
      async () => null,
      async () => undefined,
    );
}

const withRunnable = <T>(
  file: ParsedWorkload["file"],
  path: string,
  processors: Processors,
  use: (path: string) => Promise<T>,
  asCommit = false,
) =>
  withUploadFile(
    path,
    async (packed, entries) => {
      const { template } = toSpec(file, { artifact: { digest: "", name: basename(packed) } });
      return { onlyOn: await expectRunnable(template, packed, processors, entries), content: await use(packed) };
    },
    asCommit,
  );
