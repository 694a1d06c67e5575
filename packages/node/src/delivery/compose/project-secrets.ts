/** What a converted project gives to the cluster's secrets. Every command and every git source asks here. */
import { formatVariable } from "@aether/core/internal/workloads/file/env-lines";
import { otherVariablesName, projectFolder } from "@aether/core/internal/workloads/secret/names";
import { isFirstPasswordVariable } from "@aether/core/internal/workloads/secret/places";
import type { Imported } from "./to-blueprint.ts";

export interface ProjectSecret {
  /** Without a tenant's prefix. */
  readonly name: string;
  readonly source: { readonly kind: "file"; readonly path: string } | { readonly kind: "text"; readonly text: string };
  /** A change belongs to the release of its services. Else they get it at once, and no rollback takes it back. */
  readonly goesWithRelease: boolean;
  /** The service that takes it as the first password of its data. */
  readonly database: string | undefined;
}

/** Without those that have no value here, such as external ones. */
export function listProjectSecrets(imported: Imported): readonly ProjectSecret[] {
  const { secrets, values, variables, blueprint } = imported;
  const files = JSON.stringify([...blueprint.services, ...(blueprint.jobs ?? [])].map(({ workload }) => workload.file));
  // A value of another stage has no release here.
  const isReleased = (name: string): boolean =>
    name.startsWith(projectFolder(blueprint.name)) && files.includes(`\${secrets:${name}}`);
  return secrets.flatMap(({ name, file, variable = "" }): ProjectSecret[] => {
    const database = findDatabase(imported, name);
    if (file !== undefined) return [{ name, source: { kind: "file", path: file }, goesWithRelease: false, database }];
    const value = values.get(name);
    // A node drops the last line break of a secret that it puts into a text.
    const text = value?.replace(/\n$/, "\n\n") ?? variables[variable];
    if (!text) return [];
    // The operator has changed a first password inside the database already, so the earlier one is of no use to a rollback.
    const goesWithRelease = value !== undefined && database === undefined && isReleased(name);
    return [{ name, source: { kind: "text", text }, goesWithRelease, database }];
  });
}

/** The variables of `.env` that no secret of their name holds. With them, `aether secret env` prints all that the project needs. */
export function findOtherVariables({ fileVariables, values, blueprint }: Imported): ProjectSecret | undefined {
  const folder = projectFolder(blueprint.name);
  const all = Object.entries(fileVariables);
  if (all.length === 0) return undefined;
  const others = all.filter(([name, value]) => values.get(folder + name) !== value && value !== `\${secrets:${folder}${name}}`);
  const lines = others.map(([name, value = ""]) => formatVariable(name, value));
  // A secret cannot be empty.
  const source = { kind: "text", text: lines.join("") || "\n" } as const;
  return { name: folder + otherVariablesName, source, goesWithRelease: false, database: undefined };
}

function findDatabase({ blueprint }: Imported, secret: string): string | undefined {
  const reference = `\${secrets:${secret}}`;
  return blueprint.services.find(({ workload: { file } }) => {
    const paths = (file.files ?? []).filter(({ content }) => content === reference).map(({ path }) => path);
    const values = Object.entries(file.environment ?? {}).flatMap(([name, value]) =>
      isFirstPasswordVariable(name) ? [value] : [],
    );
    return values.some((value) => value.includes(reference) || paths.includes(value));
  })?.name;
}
