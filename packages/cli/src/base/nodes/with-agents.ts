/** A connection for a command about agents or artifacts. It explains the refusals of invalid input. */
import { withConnection, type Connection } from "../context/connection.ts";
import type { Invocation } from "../terminal/command.ts";
import { Failure, usage } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";

export async function withAgents<A>(call: Invocation, shell: Shell, use: (connection: Connection) => Promise<A>): Promise<A> {
  try {
    return await withConnection(call, shell, use);
  } catch (error) {
    if (!(error instanceof Failure) || error.reason !== "invalid") throw error;
    const help = ["aether", ...call.command.path, "--help"].join(" ");
    const message = error.message
      .replace(/^the request's \w+: field /, "")
      .replace(
        /^"(class|pool|name|uses)"/,
        (_field, flag: string) => `--${flag} ${JSON.stringify(flag === "uses" ? call.integer(flag) : call.text(flag))}`,
      );
    throw usage(message, `see: ${help}`);
  }
}
