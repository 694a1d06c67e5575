/** What the leader and its converter say to each other. Paths begin at the top of the repository. */
import type { Blueprint, Choices } from "@aether/core/internal/delivery/blueprint/parse";
import type { PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import type { ComposeProject } from "@aether/core/internal/sources/git-source/commands";
import type { Source } from "@aether/core/internal/workloads/file/parse";
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import type { Application, ClusterState } from "../../../delivery/compose/cluster-state.ts";
import type { EntryType } from "../../../delivery/compose/read/file-system.ts";
import type { SecretNames } from "../../../delivery/compose/secret-variables.ts";

export interface Order {
  readonly files: readonly string[];
  /** The folder that `git clone` would make, which names a project at the top. */
  readonly repository: string;
  readonly choices: Choices;
}

export interface Questions {
  readonly stat: (path: string) => { type: EntryType; bytes: number; mode: number } | { cause: string; isMissing?: true };
  readonly list: (folder: string) => readonly { name: string; type: EntryType }[];
  readonly read: (path: string) => Promise<Uint8Array>;
  readonly secrets: (tenant: string | undefined) => SecretNames;
  readonly cluster: (application: Application) => ClusterState;
  readonly image: (
    source: Source,
    file: string,
  ) => Promise<{ settings: ImageSettings | undefined } | { message: string; hint: string }>;
}

export type Ask = <Name extends keyof Questions>(
  name: Name,
  ...values: Parameters<Questions[Name]>
) => Awaited<ReturnType<Questions[Name]>>;

export interface ClearSecret {
  readonly value: Uint8Array;
  /** The application with whose releases it changes. */
  readonly project?: string;
}

export interface CommitProject extends Omit<ComposeProject, "application"> {
  readonly file: string;
  readonly blueprint: Blueprint;
  /** The values and secret files that the commit has in clear, by the names of their secrets. */
  readonly secrets: ReadonlyMap<string, ClearSecret>;
  readonly notes: readonly string[];
}

export interface Outcome {
  readonly projects: readonly CommitProject[];
  readonly faults: readonly PlacedFault[];
}

export type ConverterMessage =
  | { readonly name: keyof Questions; readonly values: readonly unknown[] }
  | { readonly outcome: Outcome }
  | { readonly failure: string };
