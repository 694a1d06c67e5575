/** What differs between podman and Docker. The rest of a container's life is in runtime.ts. */
import type { RegistryLogin } from "@aether/core/internal/workloads/secret/registry-login";
import type { Inputs, Observation, Task } from "../runtime.ts";
import type { ContainerStore } from "./kept-container.ts";

export interface Engine {
  readonly images: ImageStore;
  readonly containers: ContainerStore;
  /** Why it cannot run containers on this node, or null. */
  probe(): Promise<string | null>;
  /** Makes the task's networks, or says why it cannot have them. */
  prepare(task: Task): Promise<void>;
  /** Replaces the task's container by a new one with the same files, and runs that under the launcher. Resolves when that has had a process. */
  run(task: Task, inputs: Inputs, origin: Origin): Promise<void>;
  prepareSuccessor?(task: Task): void;
  /** The launcher's observation, completed. */
  observe(task: Task, seen: Observation): Promise<Observation>;
  /** The container's first process, while the launcher runs the task. */
  pidOf(task: Task): number | null;
  /** Whether the container of the launcher's present run has begun and ended. */
  hasEnded(task: Task): boolean;
  /** Its writable layer, and the anonymous volumes of its image. */
  foldersOf(task: Task): Promise<readonly string[]>;
  /** Its address in the engine's network of its tenant, or "" once it has ended. */
  sourceAddressOf(task: Task): Promise<string>;
  /** The file of the node that is its /etc/hosts. */
  hostsFileOf(task: Task): Promise<string>;
  /** The command line that runs `command` in it. `variables` are NAME=VALUE, and no secrets. `user` is UID:GID. */
  execCommand(
    task: Task,
    command: readonly string[],
    variables: readonly string[],
    hasTerminal: boolean,
    user?: string,
  ): readonly string[];
  /** Takes down the network and the mounts of a container that has ended, if its engine's command could not. */
  cleanUp?(task: Task): Promise<void>;
  /** Removes a container that has ended, with the anonymous volumes of its image. */
  remove(task: Task): Promise<void>;
}

/** What a new container is made from. */
export interface Origin {
  readonly image: Image;
  /** False: no earlier container can have files for it, so the engine is not asked for one. */
  readonly mayHaveKeptFiles: boolean;
}

/** As both engines describe it. */
export interface Image {
  readonly id: string;
  /** As "amd64". */
  readonly processor: string;
  readonly config: ImageConfig;
}

export interface ImageConfig {
  readonly User?: string;
  readonly Env?: readonly string[] | null;
  readonly Entrypoint?: readonly string[] | null;
  readonly Cmd?: readonly string[] | null;
  readonly Volumes?: object | null;
  readonly StopSignal?: string;
}

/** An id is 64 hexadecimal digits. */
export interface ImageStore {
  /** In the agent's data folder, for the records of images.ts. */
  readonly folder: string;
  /** The command that makes an archive. */
  readonly saveCommand: string;
  /** A text that has the ids of all images. */
  listIds(): Promise<string>;
  /** Where the store is, and the size of all its images. */
  measure(): Promise<{ readonly path: string; readonly bytes: number }>;
  load(archive: string, taskFolder: string, signal: AbortSignal): Promise<string>;
  /** It must prove that the login may read the image, also if the store has it already. */
  pull(reference: string, login: RegistryLogin | null, place: Pick<Task, "folder">, signal: AbortSignal): Promise<string>;
  has(id: string): Promise<boolean>;
  describe(id: string): Promise<Image>;
  /** Rejects while a container has the image, also one that has exited. */
  remove(id: string): Promise<void>;
}

export const startMsMax = 300_000;
export const pullMsMax = 3_600_000;
export const pidsMax = 8_192;
