/** What the depot's commands share. */
import { withConnection, type Connection } from "../../base/context/connection.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export async function withDepot(call: Invocation, shell: Shell, use: (connection: Connection) => Promise<void>) {
  await withConnection(call, shell, use);
  return exit.done;
}

export function checkReference(reference: string): string {
  if (/^[a-z0-9]/.test(reference)) return reference;
  throw usage(`${JSON.stringify(reference)} is not ROLE, ROLE:VERSION or an id`, "see: aether bundle list");
}
