/** Gives tasks their ports, volumes, artifacts, files and secrets. This is the supervisor's `resources` interface on a real node. */
import { chmod, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { VolumePaths } from "@aether/core/internal/workloads/placement/report";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { artifactsStillNeeded } from "@aether/core/internal/workloads/spec/artifacts";
import { listTriedNeeds } from "@aether/core/internal/workloads/spec/needs";
import { successorsInView, type LoadOrder } from "@aether/core/internal/workloads/successor/view-key";
import { MountInTheWay } from "@aether/system/internal/mounts";
import type { NodeNames } from "../../delivery/dns/node-names.ts";
import type { PrivatePorts } from "../private-ports/private-ports.ts";
import { accountFor, opensFolder } from "../runtime/account.ts";
import { runtimeNameOf, type Runtimes } from "../runtime/list.ts";
import { appendNote, logName } from "../runtime/log-format.ts";
import { fillCommand, fillText } from "../runtime/references.ts";
import type { Inputs, NodeAssignment, Task } from "../runtime/runtime.ts";
import type { SecretOutage, WorkPorts } from "../tasks/ports.ts";
import { artifactsForStart, placementsOf } from "../tasks/view.ts";
import { PortClaims } from "./addresses.ts";
import { commandInputs } from "./command-secrets.ts";
import { ownVariables } from "./environment.ts";
import { LastLinesReader } from "./last-lines.ts";
import { loadAhead, requireNeeds, type LoadSources } from "./load-ahead.ts";
import { atPeerAddress, hasPeerLoopback, inspectPeerData, withPeers } from "./peers.ts";
import type { PortHolds } from "./port-holds.ts";
import { listVolumePaths, withStablePaths } from "./process-paths.ts";
import { rewriteFile } from "./rewrite-file.ts";
import { fileWithSecrets, withSecrets, type SecretOf } from "./secrets.ts";
import type { TaskSecrets } from "./task-secrets.ts";
import type { TaskStore } from "./task-store.ts";
import { attachVolumes, deleteVolume, discardNewVolumes, type VolumeSources } from "../../storage/volumes/volumes.ts";
import { listWatchedVolumes } from "../../storage/volumes/image-files.ts";

interface Sources
  extends VolumeSources, Pick<LoadSources, "fetchSecrets" | "lackOf" | "checkRelease">, Pick<WorkPorts, "linksOf"> {
  readonly node: string;
  readonly origin?: string;
  readonly store: TaskStore;
  readonly names: Pick<NodeNames, "attach" | "awaitedBy" | "directory" | "drain" | "release">;
  readonly runtimes: Runtimes;
  readonly secrets: TaskSecrets;
  readonly holds?: PortHolds;
  /** Where the processes of this node have seen their volumes. */
  readonly earlierPaths?: () => readonly VolumePaths[];
  readonly privatePorts?: Pick<PrivatePorts, "beforeStart" | "release">;
  /** Gets the task before each start, when it has its volumes. */
  readonly prepareVolumes?: (task: Task) => Promise<void>;
  readonly fetchArtifact: (digest: string, signal: AbortSignal) => Promise<string>;
  readonly address: () => Promise<string>;
  /** Why the node must not take it, although it could. */
  readonly findRefusal?: (assignment: Assignment) => Promise<string | null>;
  /** Ends the tenants' processes that listen at its fixed ports. */
  readonly evictSquatters?: (template: Assignment["template"]) => Promise<void>;
}

export class Resources {
  readonly ports: PortClaims;
  readonly #sources: Sources;
  readonly #environments = new Map<string, Inputs["environment"]>();
  readonly #lastLines = new LastLinesReader();

  constructor(sources: Sources) {
    this.#sources = sources;
    this.ports = new PortClaims(sources.holds);
  }

  /**
   * A volume with a share mounted inside cannot change hands, and the share's files are those of the default user. So its process stays that
   * user, and its log says so.
   */
  async acquire(id: string, assignment: Assignment, signal: AbortSignal): Promise<Task> {
    const { userId, ...asDefaultUser } = assignment;
    try {
      return await this.#acquire(id, assignment, signal);
    } catch (error) {
      if (!(error instanceof MountInTheWay) || userId === undefined) throw error;
      const task = await this.#acquire(id, asDefaultUser, signal);
      await mkdir(task.folder, { recursive: true, mode: 0o700 });
      appendNote(join(task.folder, logName), `it gets no user of its own: ${error.message}`);
      return task;
    }
  }

  async #acquire(id: string, assignment: Assignment, signal: AbortSignal): Promise<Task> {
    const { template } = assignment;
    // Check again, because the bid may not have waited for a slow probe.
    await requireNeeds(this.#sources, [runtimeNameOf(assignment), ...listTriedNeeds(template)]);
    const refusal = await this.findRefusal(assignment);
    if (refusal !== null) throw new Error(refusal);
    const account = await accountFor(assignment);
    const isOpen = account === undefined && (await opensFolder(template));
    const artifacts = await this.#fetchArtifacts(assignment, signal);
    const volumes = await attachVolumes(this.#sources, assignment);
    await this.#sources.evictSquatters?.(template);
    const host = await this.#sources.address();
    const links = await this.#sources.linksOf?.({ ...assignment, host });
    const place = atPeerAddress(this.#sources, assignment, host) ?? {
      host,
      ports: await this.ports.assign(id, links?.nodeTemplateOf(assignment) ?? template, {}, assignment),
    };
    const task: Task = {
      ...assignment,
      ...this.#sources.store.placeOf(id),
      ...place,
      artifacts,
      volumes,
      ...(account && { account }),
      ...(isOpen && { isOpen }),
    };
    return withStablePaths(task, this.#sources.view(), this.#sources.earlierPaths?.() ?? []);
  }

  async #fetchArtifacts(assignment: NodeAssignment, signal: AbortSignal): Promise<Task["artifacts"]> {
    const artifacts: Record<string, string> = {};
    const always = artifactsStillNeeded(assignment.template, () => true);
    for (const { digest, name } of artifactsForStart(this.#sources.view(), assignment))
      artifacts[digest] = await this.#sources.fetchArtifact(digest, signal).catch((error: unknown) => {
        if (signal.aborted || always.some((each) => each.digest === digest)) throw error;
        const next = `a new volume begins as ${name}: run the workload's file again with that image, or restore the volume`;
        throw new Error(`${errorText(error)}; ${next}`, { cause: error });
      });
    return artifacts;
  }

  pathsOf = listVolumePaths;
  listWatchedVolumes = (task: Task) => listWatchedVolumes(this.#sources.view(), task);

  loadAhead = (id: string, order: LoadOrder, signal: AbortSignal): Promise<void> => loadAhead(this.#sources, id, order, signal);
  awaitedService = (task: Task): string | undefined => this.#sources.names.awaitedBy(task);
  inspectPeerData = async (task: Task) => inspectPeerData(task.template, await attachVolumes(this.#sources, task));
  withPeers = (task: Task, slot: string): Task => withPeers(this.#sources, task, slot);
  claimVolumes = (task: Task): Promise<Task["volumes"]> => attachVolumes(this.#sources, task);
  discardNewVolumes = (assignment: Assignment): Promise<void> => discardNewVolumes(this.#sources, assignment);

  async drain(task: Task, isOver: () => boolean): Promise<void> {
    const runtime = await this.#sources.runtimes.of(task);
    if (successorsInView.has(this.#sources.view(), `${task.workload}.${task.slot}`)) runtime.prepareSuccessor?.(task);
    // A guest that has migrated away finishes no request here.
    if ((await runtime.isPaused?.(task)) !== true) await this.#sources.names.drain(task, isOver);
  }

  async findRefusal(assignment: Assignment): Promise<string | null> {
    return (await this.#sources.findRefusal?.(assignment)) ?? null;
  }

  async renew(stored: Task): Promise<Task> {
    const host = await this.#sources.address().catch(() => stored.host);
    const links = await this.#sources.linksOf?.({ ...stored, host });
    const task = (await links?.renew(stored)) ?? stored;
    const onNode = links?.nodeTemplateOf(task, task.network?.link ?? "host") ?? task.template;
    await this.#sources.evictSquatters?.(task.template);
    const named = await this.#sources.names.attach(task);
    const place = atPeerAddress(this.#sources, task, host) ?? {
      host,
      ports: await this.ports.assign(task.id, onNode, task.ports, task),
    };
    const renewed = this.withPeers({ ...named, ...place, volumes: await attachVolumes(this.#sources, task) }, task.slot);
    await this.#sources.prepareVolumes?.(renewed);
    await this.#sources.privatePorts?.beforeStart(renewed);
    return renewed;
  }

  async inputsOf(task: Task): Promise<Inputs> {
    await this.#lastLines.beforeStart(task);
    const secrets = await this.#sources.secrets.of(task);
    const files: Inputs["files"][number][] = [];
    for (const [at, { path, content, mode }] of task.template.files.entries()) {
      const source = this.#sourceOf(task, at, content);
      await rm(source, { force: true });
      await writeFile(source, fileWithSecrets(fillText(task, content), task.tenant, secrets.read), { mode: 0o600 });
      // All users can pass through the run folder of such a task.
      await chmod(source, task.account || task.isOpen ? mode & 0o700 : mode);
      files.push({ path, source, mode });
    }
    const { userData, tpmKey } = task.template.vm ?? {};
    const added = await this.#prepareBinaryLog(task);
    const inputs = {
      environment: { ...added?.environment, ...this.#newEnvironment(task, secrets.read) },
      files: [...files, ...(added?.files ?? [])],
      userData: userData && withSecrets(fillText(task, userData), task.tenant, secrets.read),
      tpmKey: tpmKey && withSecrets(tpmKey, task.tenant, secrets.read),
      ...commandInputs(task, secrets.read),
    };
    await secrets.seal();
    const links = task.network && (await this.#sources.linksOf?.(task));
    return { ...inputs, node: this.#sources.node, ...(links && { joinNetwork: (how) => links.join(task, how) }) };
  }

  /** For a check or a hook of the spec. */
  async fillCommand(task: Task, command: readonly string[]): Promise<readonly string[]> {
    return fillCommand(task, command, commandInputs(task, (await this.#sources.secrets.of(task)).read));
  }

  async lastLinesOf(task: Task): Promise<readonly string[]> {
    return this.#lastLines.read(task, await this.#sources.secrets.valuesOf(task));
  }

  fetchSecrets(task: Task): Promise<SecretOutage | null> {
    return this.#sources.secrets.fetch(task);
  }

  async rewriteOf(task: Task): Promise<(() => Promise<void>) | null> {
    const secrets = await this.#sources.secrets.of(task);
    const stale: (readonly [source: string, bytes: Buffer])[] = [];
    for (const [at, { content }] of task.template.files.entries()) {
      if (!content.includes("${secrets:")) continue;
      const source = this.#sourceOf(task, at, content);
      const bytes = fileWithSecrets(fillText(task, content), task.tenant, secrets.read);
      if ((await readFile(source).catch(() => null))?.equals(bytes) !== true) stale.push([source, bytes]);
    }
    const rewrite = async (): Promise<void> => {
      for (const [source, bytes] of stale) await rewriteFile(source, bytes, task.template.kind === "container");
    };
    return stale.length === 0 ? null : rewrite;
  }

  /** The environment of the task's latest start, if this agent process started it; otherwise a new one. */
  async environmentOf(task: Task): Promise<Inputs["environment"]> {
    return this.#environments.get(task.id) ?? this.#newEnvironment(task, (await this.#sources.secrets.of(task)).read);
  }

  /** Gives the task's files, and what is run inside it from now on, the newest values. Its program is not told. */
  async refreshSecrets(task: Task): Promise<void> {
    const outage = await this.fetchSecrets(task);
    if (outage !== null) throw new Error(outage.why);
    this.#environments.delete(task.id);
    await (
      await this.rewriteOf(task)
    )?.();
  }

  async release(id: string, task?: Task): Promise<void> {
    if (task?.network !== undefined) await (await this.#sources.linksOf?.(task))?.release(task);
    if (task !== undefined && !hasPeerLoopback(task, task.host)) await this.ports.hold(task, task.ports);
    this.ports.release(id);
    this.#sources.names.release(id);
    this.#sources.privatePorts?.release(id);
    this.#environments.delete(id);
    this.#lastLines.forget(id);
    this.#sources.secrets.forget(id);
    await this.#sources.runtimes.launcher.remove(this.#sources.store.placeOf(id));
    await this.#sources.store.trim(id);
  }

  discardKept = (id: string): Promise<void> => this.#sources.runtimes.discardKept(this.#sources.store.placeOf(id));

  async deleteVolume(id: string, storage: Storage): Promise<void> {
    await deleteVolume(this.#sources, id, storage);
  }

  /** The view decides, because the policy may have changed since the task was stored. */
  async #prepareBinaryLog(task: Task): Promise<Pick<Inputs, "environment" | "files"> | undefined> {
    const assignment = placementsOf(this.#sources.view()).get(task.id) ?? task;
    if (assignment.wanted === "ended" || assignment.binaryLog === undefined) return undefined;
    return (await import("../../storage/database/mariadb/start-options.ts")).prepareBinaryLog(task, assignment.binaryLog);
  }

  /** A file with a secret is in memory. */
  #sourceOf(task: Task, at: number, content: string): string {
    return join(content.includes("${secrets:") ? this.#sources.runtimes.launcher.runFolder(task) : task.folder, `file-${at}`);
  }

  /** The template's variables override Aether's own. */
  #newEnvironment(task: Task, read: SecretOf): Inputs["environment"] {
    const filled = Object.entries(task.template.environment).map(
      ([name, text]) => [name, withSecrets(fillText(task, text), task.tenant, read)] as const,
    );
    const environment = { ...ownVariables(task, this.#sources.node), ...Object.fromEntries(filled) };
    this.#environments.set(task.id, environment);
    return environment;
  }
}
