/** The secrets that a template names. */
import { parseSecretReference, type SecretReference } from "../../config/references.ts";
import { listCommandsWithSecrets } from "./commands.ts";
import type { Template } from "./spec.ts";

/** `${secrets:db}` of the tenant acme is the secret `tenants/acme/db`. */
export const inTenant = (path: string, tenant: string | null | undefined): string =>
  typeof tenant === "string" ? `tenants/${tenant}/${path}` : path;

/** An escaped `${`, or a reference with its inside as the group. */
export const secretPieces = /\$\$\{|\$\{secrets:([^{}]*)\}/g;

export const referencesIn = (texts: readonly string[], tenant: string | null | undefined): readonly SecretReference[] =>
  texts
    .filter((text) => text.includes("${secrets:"))
    .flatMap((text) =>
      [...text.matchAll(secretPieces)].flatMap(([, inner = ""]) => {
        const reference = parseSecretReference(inner);
        return reference === null ? [] : { ...reference, path: inTenant(reference.path, tenant) };
      }),
    );

/** The texts whose secrets are fixed when an instance starts. Unlike files, they cannot be updated while it runs. */
export function startTextsOf(template: Template): readonly string[] {
  const { environment, vm, health, readiness } = template;
  return [
    ...Object.values(environment),
    vm?.userData ?? "",
    vm?.tpmKey ?? "",
    ...[health, readiness].flatMap((check) => Object.values(check?.headers ?? {})),
    ...listCommandsWithSecrets(template).flatMap(({ words }) => words),
  ];
}

export const referencesOf = (template: Template, tenant: string | null | undefined): readonly SecretReference[] =>
  referencesIn([...startTextsOf(template), ...template.files.map(({ content }) => content)], tenant);

export const secretPathsOf = (template: Template, tenant: string | null | undefined): readonly string[] => [
  ...new Set(referencesOf(template, tenant).map(({ path }) => path)),
];

/** The paths of the secrets whose newest version the template uses, as opposed to a fixed version. */
export const newestPathsOf = (template: Template, tenant: string | null | undefined): readonly string[] =>
  newestPathsIn(referencesOf(template, tenant));

export const newestPathsIn = (references: readonly SecretReference[]): readonly string[] =>
  references.flatMap(({ path, version }) => (version === undefined ? path : []));

/** `path@version#field`. */
export const referenceText = ({ path, version, field }: SecretReference): string =>
  `${path}${version === undefined ? "" : `@${version}`}${field === undefined ? "" : `#${field}`}`;
