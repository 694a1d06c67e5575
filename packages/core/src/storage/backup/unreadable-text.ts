/** What the command line and the dashboard say of the repositories that a list has passed over. */
import { sharedRepository } from "../job/repository-names.ts";
import type { Outcome } from "../job/shapes.ts";

export function unreadableText({ unreadableRepositories }: Outcome): string | undefined {
  const names = unreadableRepositories?.map((name) =>
    name === sharedRepository ? "the repository at the address itself" : name,
  );
  return names && `the cluster's password does not open ${names.join(", ")}, so any backups there are left out`;
}
