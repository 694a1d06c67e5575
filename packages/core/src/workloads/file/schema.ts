/**
 * The form of a workload file, as the reader, the reference page, the JSON Schema and the CRD see it. The keys themselves are declared in
 * ../spec/keys, each with its stored form.
 */
import type { Keys, Section } from "../spec/keys/declaration.ts";
import { sections, topKeys } from "../spec/keys/table.ts";

export type { Key, Keys } from "../spec/keys/declaration.ts";
export { sections, topKeys };

export const sectionsByName: ReadonlyMap<string, Section> = new Map(Object.entries(sections));
export const headerOf = (name: string): string =>
  sectionsByName.get(name)?.entriesMax === undefined ? `[${name}]` : `[[${name}]]`;

export type Decoded<K extends Keys> = { readonly [N in keyof K]?: K[N]["schema"]["Type"] };
type DecodedSection<S extends Section> = S extends { entriesMax: number } ? readonly Decoded<S["keys"]>[] : Decoded<S["keys"]>;

/** The keys that were written and are valid, in bytes, milliseconds and thousandths of a core. */
export type WorkloadFile = Decoded<typeof topKeys> & {
  readonly [N in keyof typeof sections]?: DecodedSection<(typeof sections)[N]>;
} & {
  /** Not a key of the file. The reader sets it when the file has references to the instance, such as `${ports:web}`. */
  readonly references?: true;
  /** Not a key of the file either. The reader sets it when a command names a secret. */
  readonly commandSecrets?: true;
};
