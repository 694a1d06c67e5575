/** The databases that Aether recognises. Agents load this file, so it imports nothing of Effect. */

export const engineNames = ["postgresql", "mariadb", "mysql"] as const;
export type EngineName = (typeof engineNames)[number];

/** A database in a volume, as its data folder tells. */
export interface Database {
  readonly engine: EngineName;
  /** The major version that has written the data, such as "15" or "10.11". */
  readonly version: string;
  /** The data folder, relative to the top of the volume. "" is the top itself. */
  readonly path: string;
}

/** MySQL is only recognised: its image has no program that copies a running server, and none that reads its log. */
export const canBeCopied = ({ engine }: Pick<Database, "engine">): boolean => engine !== "mysql";

/** Times to each of which a database can return. Both ends are included. */
export interface Span {
  readonly from: number;
  readonly until: number;
}

/** How far a restore replays the log after its base backup: to a time, or to the last piece in the repository. */
export type ReplayTarget = { readonly kind: "time"; readonly at: number } | { readonly kind: "end" };
