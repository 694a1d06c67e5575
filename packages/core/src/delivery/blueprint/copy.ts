/** Which copy of its blueprint an application is: its name, and what `${env:app.name}` and `${env:app.stage}` stand for. */
import { isTable } from "../../config/toml/file.ts";
import { interpolate } from "../../workloads/file/interpolate.ts";
import type { FileEnvironment } from "../../workloads/file/reader.ts";
import type { Decoded } from "../../workloads/file/schema.ts";
import { isName } from "../../workloads/spec/keys/values.ts";
import { relativesMax, type CopyDeclaration } from "../copies/commands.ts";
import { originOf } from "../copies/state.ts";
import type { applicationKeys } from "./schema.ts";
import type { Table } from "./tables.ts";

export interface CopyNames {
  /** The name in the file, after the stage. A single service without a name has this one, also in a preview. */
  readonly written: string | undefined;
  /** The name at the top of the file, or else that of its first stage with a name. */
  readonly original: string | undefined;
  /** Every name that the file gives to an application, or says that one had. */
  readonly all: readonly string[];
  /** The `data_name` of the application that is deployed. */
  readonly dataName: string | undefined;
  readonly isPreview: boolean;
  readonly around: FileEnvironment;
}

/** `file` has its stages still, and `staged` has the chosen one laid over the rest. A name that is wrong gets its fault from the reader. */
export function readCopyNames(
  file: Table,
  staged: Table,
  around: FileEnvironment,
  chosen: { readonly name: string | undefined; readonly stage: string | undefined },
): CopyNames {
  const nameOf = (table: unknown, key = "name"): string | undefined => {
    if (!isTable(table) || typeof table[key] !== "string") return undefined;
    const { text, faults } = interpolate(table[key], around.env, false);
    return faults.length === 0 && isName(text) ? text : undefined;
  };
  const stages = isTable(file["stages"]) ? file["stages"] : {};
  const tables = [file, ...Object.values(stages)];
  const declared = tables.flatMap((table) => nameOf(table) ?? []);
  const former = tables.flatMap((table) => [nameOf(table, "renamed_from") ?? [], nameOf(table, "data_name") ?? []].flat());
  const written = nameOf(staged);
  const name = chosen.name ?? written;
  // The key belongs to the `name` beside it. A stage or a preview with another name must not get the data of what it copies.
  const candidates = [...(chosen.stage === undefined ? [] : [stages[chosen.stage]]), ...tables.filter((table) => nameOf(table))];
  const [dataName] = candidates.flatMap(
    (table) => ((nameOf(table) ?? nameOf(file)) === name && nameOf(table, "data_name")) || [],
  );
  // "app" stands in for a name that has its own fault, so that the references to it get none.
  const env = { ...around.env, "app.name": name ?? "app", "app.data_name": dataName, "app.stage": chosen.stage };
  // A name that the file itself gives to a stage is never a preview's, so no lifetime can reach it.
  const isPreview = chosen.name !== undefined && !declared.includes(chosen.name);
  return {
    written,
    original: declared[0],
    all: [...new Set([...declared, ...former])],
    dataName,
    isPreview,
    around: { ...around, env },
  };
}

export function declareCopy(keys: Decoded<typeof applicationKeys>, { original, all, isPreview }: CopyNames): CopyDeclaration {
  const { name, copy_of: blueprint = original, generated_secrets: generatedSecrets, shared = [] } = keys;
  const copyOf = blueprint === name ? undefined : blueprint;
  const relatives = all.filter((each) => each !== name && each !== copyOf).slice(0, relativesMax);
  return {
    ...originOf({ copyOf, generatedSecrets }),
    ...(isPreview && copyOf !== undefined && { isPreview }),
    ...(relatives.length > 0 && { relatives }),
    ...(shared.length > 0 && { confirm: shared }),
  };
}
