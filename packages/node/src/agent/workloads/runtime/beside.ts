/**
 * Runs programs of a service's image or host beside its instance, also on a node that has none. They run in a task of their own, which only
 * waits, and which the service's runtime starts as it starts an instance. So they have the service's limits, confinement and files. They have
 * no network, none of its volumes, and nothing of the image's entry point.
 */
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { noReservation } from "@aether/core/internal/workloads/bid/protocol";
import { artifactsOf } from "@aether/core/internal/workloads/spec/artifacts";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { writeDurably } from "@aether/system/internal/durable-file";
import { namesIn } from "@aether/system/internal/read-or-empty";
import { accountFor, canMount, resolveAccount, volumePathOf } from "./account.ts";
import { runPath } from "./launcher.ts";
import type { Runtimes } from "./list.ts";
import { removeTree } from "./remove-tree.ts";
import type { Execution, Inputs, Task } from "./runtime.ts";

/** A task or an assignment will do. */
export type Service = Pick<Task, "workload" | "tenant" | "template" | "userId">;

export interface BesideRequest {
  /** Names the data that it works on, as "standby VOLUME" does. It ends the earlier one of that name first, so two never run on that data. */
  readonly name: string;
  /** The members must give this node its secrets and artifacts. */
  readonly service: Service;
  /** Default: the service's. A process that has a user of its own keeps that, and gets the folders. */
  readonly user?: { readonly uid: number; readonly gid: number };
  /** Folders of the node, by name. One with the name of a volume of the service takes that volume's place. */
  readonly folders: Readonly<Record<string, string>>;
  /** Ends it, as `close` does. */
  readonly signal: AbortSignal;
}

export interface Beside {
  /** Where the programs see each of the request's folders. */
  readonly paths: Readonly<Record<string, string>>;
  /** The service's variables, with the values of secrets. The programs have them too. */
  readonly environment: Inputs["environment"];
  /** The service's command and arguments, without what the image adds. */
  readonly command: readonly string[];
  /** The programs share /tmp. */
  exec(command: readonly string[]): Promise<Execution>;
  /** Kills what still runs, and resolves when nothing is left. */
  close(): Promise<void>;
}

export type OpenBeside = (request: BesideRequest) => Promise<Beside>;

export interface BesideSources {
  readonly dataDir: string;
  readonly runtimes: Pick<Runtimes, "of">;
  readonly fetchArtifact: (digest: string, signal: AbortSignal) => Promise<string>;
  /** Fills in the texts of the task, and the service's `command`. */
  readonly inputsOf: (task: Task, command: readonly string[], signal: AbortSignal) => Promise<Inputs & Pick<Beside, "command">>;
}

const waitCommand = ["/bin/sh", "-c", embed(import.meta.url, "./wait.sh")];
const taskFile = "task.json";
/** The newest of each name, by its folder. The function ends it. */
const newest = new Map<string, () => Promise<void>>();

export async function openBeside(sources: BesideSources, request: BesideRequest): Promise<Beside> {
  const id = `beside-${hash("sha256", `${sources.dataDir} ${request.name}`).slice(0, 12)}`;
  const folder = join(sources.dataDir, "beside", id);
  const ending = new AbortController();
  const endEarlier = newest.get(folder);
  const opening = (async () => {
    await endEarlier?.().catch(() => undefined);
    await remove(sources.runtimes, folder);
    return launch(sources, { ...request, signal: AbortSignal.any([request.signal, ending.signal]) }, { id, folder });
  })();
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => {
    ending.abort();
    request.signal.removeEventListener("abort", onAbort);
    closing ??= Promise.allSettled([opening]).then(async () => {
      await remove(sources.runtimes, folder);
      if (newest.get(folder) === close) newest.delete(folder);
    });
    return closing;
  };
  const onAbort = (): void => void close().catch(() => undefined);
  newest.set(folder, close);
  request.signal.addEventListener("abort", onAbort);
  try {
    return { ...(await opening), close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Ends what an earlier agent has left. Nothing may start on its data before. */
export async function removeAllBeside(dataDir: string, runtimes: BesideSources["runtimes"]): Promise<void> {
  const folder = join(dataDir, "beside");
  // The processes end without the engine. One that does not answer must not stop the agent: the next opening or start tries again.
  await Promise.allSettled(namesIn(folder, /./).map((id) => remove(runtimes, join(folder, id))));
}

async function remove(runtimes: BesideSources["runtimes"], folder: string): Promise<void> {
  if (existsSync(join(folder, taskFile))) {
    const task = JSON.parse(await readFile(join(folder, taskFile), "utf8")) as Task;
    await (await runtimes.of(task)).remove(task);
  }
  await removeTree(runPath({ folder }));
  await removeTree(folder);
}

async function launch(
  sources: BesideSources,
  request: BesideRequest,
  place: Pick<Task, "id" | "folder">,
): Promise<Omit<Beside, "close">> {
  const { service, signal } = request;
  signal.throwIfAborted();
  const bare = await buildTask(request, place);
  const artifacts: Record<string, string> = {};
  for (const { digest } of artifactsOf(bare.template)) artifacts[digest] = await sources.fetchArtifact(digest, signal);
  const task = { ...bare, artifacts };
  await mkdir(task.folder, { recursive: true, mode: 0o700 });
  // The task is stored before anything of it exists, so that the next agent can remove all that a crash leaves.
  await writeDurably(join(task.folder, taskFile), JSON.stringify(task));
  const runtime = await sources.runtimes.of(task);
  const { command, container } = service.template;
  const inputs = await sources.inputsOf(task, [...command, ...(container?.args ?? [])], signal);
  await runtime.prepare(task, signal);
  await runtime.start(task, inputs);
  const pathOf = ({ name, path }: Template["volumes"][number]): string =>
    task.template.kind === "process" ? volumePathOf(task, name) : path;
  return {
    paths: Object.fromEntries(task.template.volumes.map((entry) => [entry.name, pathOf(entry)])),
    environment: inputs.environment,
    command: inputs.command,
    exec: async (words) => {
      // A later task of this name has the same container's name.
      signal.throwIfAborted();
      return runtime.exec(task, inputs, { command: words });
    },
  };
}

async function buildTask(request: BesideRequest, place: Pick<Task, "id" | "folder">): Promise<Task> {
  const { service, user, folders } = request;
  const isProcess = service.template.kind === "process";
  const task: Task = {
    ...place,
    wanted: "running",
    workload: service.workload,
    slot: "0",
    type: "service",
    generation: 1,
    index: 1,
    run: 1,
    dueAt: null,
    tenant: service.tenant,
    vlan: null,
    reservation: noReservation,
    template: buildTemplate(request),
    host: "127.0.0.1",
    ports: {},
    artifacts: {},
    volumes: {},
    ...(service.userId !== undefined && { userId: service.userId }),
    // Without root a process cannot be given a network of its own.
    ...((!isProcess || (await canMount())) && { isOffline: true }),
  };
  const ownAccount = await accountFor(task);
  const account = ownAccount ?? (isProcess && user !== undefined ? await resolveAccount(`${user.uid}:${user.gid}`) : undefined);
  const disks = Object.entries(folders).map(
    ([name, path]) => [name, { type: "folder", path, ...(ownAccount === undefined && { isOwned: true }) }] as const,
  );
  return { ...task, volumes: Object.fromEntries(disks), ...(account && { account }) };
}

/** It takes only what it names of the service's template, so that a new key gives these programs nothing unasked. */
function buildTemplate({ service: { template }, user, folders }: BesideRequest): Template {
  const { kind, image, artifact, unpack, resources, environment, files, references, commandSecrets } = template;
  const { cpuLimitMillis, memoryLimitBytes } = template;
  const volumes = Object.keys(folders).map((name) => {
    const path = template.volumes.find((each) => each.name === name)?.path;
    return { name, path: path || `${kind === "process" ? "" : "/"}.aether-${name}`, sizeBytes: 0, driver: "folder" } as const;
  });
  const { assets, readOnlyRoot, tmpfs, dropCapabilities, noNewPrivileges, groups } = template.container ?? {};
  const container = withoutAbsent({ assets, readOnlyRoot, tmpfs, dropCapabilities, noNewPrivileges, groups });
  return {
    ...withoutAbsent({ image, artifact, unpack, references, commandSecrets, cpuLimitMillis, memoryLimitBytes }),
    ...withoutAbsent({ user: kind === "container" && user !== undefined ? `${user.uid}:${user.gid}` : template.user }),
    ...(kind === "container" && { container }),
    kind,
    command: waitCommand,
    resources,
    ports: [],
    environment,
    files,
    volumes,
    // A folder of the node may hold the configuration. One that can be written may hold data of the instance.
    mounts: template.mounts.filter(({ source, readOnly }) => readOnly && existsSync(source)),
    restart: { when: "never", attempts: null, delayMs: 0, delayMaxMs: 0 },
    stop: { signal: "SIGKILL", graceMs: 0 },
    singleton: false,
  };
}

const withoutAbsent = <T extends object>(fields: T) =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as {
    [K in keyof T]?: NonNullable<T[K]>;
  };
