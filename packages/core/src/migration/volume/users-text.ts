interface Used {
  readonly instance: string | null;
  readonly users?: readonly string[] | undefined;
}

/** Who stops for a migration, as the subject of a sentence: "db.0", or "each of web.0, web.1". Null if nothing uses its volumes. */
export const formatUsers = ({ instance, users = [] }: Used): string | null =>
  users.length > 1 ? `each of ${users.join(", ")}` : instance;
