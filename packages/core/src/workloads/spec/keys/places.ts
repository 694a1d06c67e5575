/** The key table as a flat list, with each key's place in the file and in the stored spec. The checks of a stored spec start here. */
import type { Table } from "../../../config/toml/file.ts";
import type { Declarations, StoredField, TenantAccess, WorkloadKey, WorkloadSection } from "./declaration.ts";
import { rootKeys } from "./table.ts";

/** In a path, this step stands for the index of any entry of a list. */
export const anyEntry = "*";

/** A key or a section that is stored. */
export interface PlacedKey {
  /** As refusals call it, such as `stay`, `ports.service` or `[init]`. */
  readonly name: string;
  readonly filePath: readonly string[];
  readonly storedPath: readonly string[];
  readonly feature: WorkloadKey["feature"];
  /** Undefined for a section, whose keys say it. */
  readonly tenants: TenantAccess | undefined;
}

export const placedKeys: readonly PlacedKey[] = placeKeys(rootKeys, [], []);

/** Whether the spec has the key's field; for a key of a list, in any entry. For a key of the template, `{ template }` is enough. */
export const isSet = ({ storedPath }: PlacedKey, spec: object): boolean => hasValueAt(spec, storedPath, 0);

function hasValueAt(value: unknown, path: readonly string[], depth: number): boolean {
  if (value === undefined) return false;
  const step = path[depth];
  if (step === undefined) return true;
  if (step === anyEntry) return (value as readonly unknown[]).some((entry) => hasValueAt(entry, path, depth + 1));
  return hasValueAt((value as Table)[step], path, depth + 1);
}

function placeKeys(keys: Declarations, fileTable: readonly string[], storedStruct: readonly string[]): readonly PlacedKey[] {
  return Object.entries(keys).flatMap(([key, declaration]) => {
    const { stored, feature } = declaration;
    if (stored === null) return [];
    const filePath = [...fileTable, key];
    const storedPath = [...storedStruct, ...stored.steps];
    const place = { filePath, storedPath, feature };
    if ("keys" in declaration) return placeSection(declaration, stored, place);
    const name = filePath.filter((step) => step !== anyEntry).join(".");
    return [{ ...place, name, tenants: declaration.tenants }];
  });
}

function placeSection(section: WorkloadSection, stored: StoredField, place: Omit<PlacedKey, "name" | "tenants">) {
  const isList = section.entriesMax !== undefined;
  const entry = isList ? [anyEntry] : [];
  const keys = placeKeys(section.keys, [...place.filePath, ...entry], [...place.storedPath, ...entry]);
  // A merged section has no field of its own: the struct may exist without it.
  if (stored.source === "merge") return keys;
  const header = isList ? `[[${place.filePath[0]}]]` : `[${place.filePath[0]}]`;
  return [{ ...place, name: header, tenants: undefined }, ...keys];
}
