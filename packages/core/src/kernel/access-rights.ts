/** What a grant says besides its role and tenant. It loads no Schema, so that any client can load it. */
import { exactSizeText } from "./text/parse-amount.ts";

/** What the applications of a scope may reserve together. A missing key has its default. */
export interface ResourceQuota {
  readonly cpuMillis?: number;
  readonly memoryBytes?: number;
  readonly diskBytes?: number;
}

/** Confines somebody to some applications. */
export interface AccessScope {
  /** Names, or prefixes with a final `*`. */
  readonly applications: readonly string[];
  /** Host names, or `*.DOMAIN`, that a file may route besides those that its application has. */
  readonly hosts?: readonly string[];
  /** Paths, or prefixes with a final `*`, that a file may name besides those that its application has. */
  readonly secrets?: readonly string[];
  readonly quota?: ResourceQuota;
}

export interface Rights {
  readonly scope?: AccessScope;
  /** Of a viewer, who may then submit proposals. */
  readonly proposes?: true;
}

export const matchesPattern = (pattern: string, name: string): boolean =>
  pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern;

/** Somebody without a scope has every application. */
export const coversApplication = (scope: AccessScope | undefined, application: string): boolean =>
  scope === undefined || scope.applications.some((pattern) => matchesPattern(pattern, application));

/** The rights of a row, a grant or a command, without keys for those that it lacks. */
export const pickRights = ({ scope, proposes }: Rights): Rights => ({ ...(scope && { scope }), ...(proposes && { proposes }) });

export const hasRights = ({ scope, proposes }: Rights): boolean => scope !== undefined || proposes !== undefined;

/** "app:shop,app:shop-pr-*,propose". It is empty without rights. */
export const formatRights = ({ scope, proposes }: Rights): string =>
  [
    ...(scope?.applications ?? []).map((pattern) => `app:${pattern}`),
    ...(scope?.hosts ?? []).map((pattern) => `host:${pattern}`),
    ...(scope?.secrets ?? []).map((pattern) => `secret:${pattern}`),
    ...formatQuota(scope?.quota ?? {}),
    ...(proposes === true ? ["propose"] : []),
  ].join(",");

const formatQuota = ({ cpuMillis, memoryBytes, diskBytes }: ResourceQuota): readonly string[] => [
  ...(cpuMillis === undefined ? [] : [`cpu:${cpuMillis / 1_000}`]),
  ...(memoryBytes === undefined ? [] : [`memory:${exactSizeText(memoryBytes)}`]),
  ...(diskBytes === undefined ? [] : [`disk:${exactSizeText(diskBytes)}`]),
];

/** "operator,app:shop", as `--grant` takes it. */
export const withRights = (role: string, rights: Rights): string =>
  hasRights(rights) ? `${role},${formatRights(rights)}` : role;
