/** What the command line and the dashboard say of the repositories that a list has passed over. */
import type { sharedRepository } from "../job/repository-names.ts";
import type { Outcome } from "../job/shapes.ts";

/** The dashboard cannot load the constant's own module, which needs Node's hashes. */
const shared: typeof sharedRepository = "shared";

export function unreadableText({ unreadableRepositories }: Outcome): string | undefined {
  const names = unreadableRepositories?.map((name) => (name === shared ? "the repository at the address itself" : name));
  return names && `the cluster's password does not open ${names.join(", ")}, so any backups there are left out`;
}
