import { nameInPlan } from "../../workloads/names/words.ts";

interface Used {
  readonly instance: string | null;
  readonly users?: readonly string[] | undefined;
  readonly names?: Readonly<Record<string, string>> | undefined;
}

/** Who stops for a migration, as the subject of a sentence: "db.0", or "each of web.0, web.1". Null if nothing uses its volumes. */
export function formatUsers(plan: Used): string | null {
  const { instance, users = [] } = plan;
  if (users.length > 1) return `each of ${users.map((user) => nameInPlan(plan, user)).join(", ")}`;
  return instance === null ? null : nameInPlan(plan, instance);
}
