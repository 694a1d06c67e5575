/** What a patch must know of a blueprint, whose file differs from its export in the order of the services, and by its stages. */
import type { Path } from "@aether/core/internal/config/toml/positions";
import type { DeclaredApplication } from "@aether/core/internal/delivery/blueprint/write";
import type { Document } from "@aether/core/internal/metal/fleet-file/read";
import { findOtherSpelling } from "@aether/core/internal/workloads/file/count-key";
import type { Edit } from "./line-edits.ts";

/** The cluster lists an application's services by their ids. This puts them into the order of the file, with the others last. */
export function inOrderOf(declared: DeclaredApplication, live: DeclaredApplication): DeclaredApplication {
  const names = declared.services.map(({ name }) => name);
  const placeOf = ({ name }: { readonly name: string }): number => (names.includes(name) ? names.indexOf(name) : names.length);
  return { ...live, services: live.services.toSorted((a, b) => placeOf(a) - placeOf(b)) };
}

/** Moves an edit of a service or a job to where the file has that key: in the stage if that overrides it, or below `[[slices]]`. */
export function placeEdit({ tree, positions }: Document, declared: DeclaredApplication, edit: Edit): Edit {
  const [list, index, ...key] = edit.path;
  if ((list !== "services" && list !== "jobs") || typeof index !== "number") return edit;
  const name = declared[list]?.[index]?.name ?? "";
  const inStage = spellAsWritten(positions, ["stages", declared.stage ?? "", list, name], key);
  if (key.length > 0 && positions.has(inStage)) return { ...edit, path: inStage };
  const writtenList = list === "services" && "slices" in tree ? "slices" : list;
  return { ...edit, path: spellAsWritten(positions, [writtenList, index], key) };
}

/** The path of a key of a workload, service or job. The file may have `replicas` where an export has `instances`, or the reverse. */
export function spellAsWritten(positions: Document["positions"], table: Path, key: Path): Path {
  const other = findOtherSpelling(key[0]);
  return other !== undefined && positions.has([...table, other]) ? [...table, other] : [...table, ...key];
}
