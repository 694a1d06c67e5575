/** What the removal of services means for the others. It reads only answers of the API, so that the command and the dashboard agree. */
import type { ServiceShown } from "./shapes.ts";

type User = Pick<ServiceShown, "name" | "fullName" | "uses">;
type Listed = User & Pick<ServiceShown, "jobs">;

/** One sentence for each removed service that others go on using. An application's jobs go with its last service. */
export function describeLeftUsers(all: readonly Listed[], removed: readonly User[]): readonly string[] {
  const left = all.filter((service) => removed.every(({ name }) => name !== service.name));
  const users = [...left, ...left.flatMap(({ jobs = [] }) => jobs)];
  return removed.flatMap(({ name, fullName = name }) => {
    const names = new Set(users.filter(({ uses = [] }) => uses.includes(name)).map((user) => user.fullName ?? user.name));
    return names.size === 0 ? [] : `${fullName} is still used by ${[...names].join(", ")}, which will no longer reach it`;
  });
}

/** The cluster keeps a removed service running only for users whose removal it knows of already. */
export function listUsersFirst(services: readonly User[]): readonly string[] {
  const seen = new Set<string>();
  const withUsers = (name: string): readonly string[] => {
    if (seen.has(name)) return [];
    seen.add(name);
    const users = services.filter(({ uses = [] }) => uses.includes(name));
    return [...users.flatMap((user) => withUsers(user.name)), name];
  };
  return services.flatMap(({ name }) => withUsers(name));
}
