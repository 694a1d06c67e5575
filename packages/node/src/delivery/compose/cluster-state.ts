/** What a project becomes depends on what runs. The command asks the API for that, and a git source reads the world. */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import type { Route } from "@aether/core/internal/delivery/routing/spec";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import type { StoredVolume } from "./convert/stored-volumes.ts";

export type Application = Pick<Blueprint, "name" | "tenant" | "renames">;

export interface ClusterState {
  readonly featureLevel: number;
  /** The private network is. */
  readonly isEnforcing: boolean;
  /** Also where an operator deploys for a tenant, whose containers could swap a mounted part of a volume for a link. */
  readonly isTenant: boolean;
  readonly hasHostNetworkGrant: boolean;
  readonly volumes: readonly StoredVolume[];
  /** Of the services and jobs, by the names that the blueprint gives them. */
  readonly specs: ReadonlyMap<string, WorkloadSpec>;
  readonly routes: ReadonlyMap<string, readonly Route[]>;
}

/** The application may still run under its former name. */
export const listApplicationNames = ({ name, renames }: Application): readonly string[] => [
  ...new Set([renames?.application ?? name, name]),
];

export const nameInBlueprint = ({ renames }: Application, present: string): string =>
  renames?.parts?.find(({ from }) => from === present)?.to ?? present;
