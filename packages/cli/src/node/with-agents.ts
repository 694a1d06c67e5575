/** A connection for a command about agents or artifacts. It explains the refusals of invalid input, and of a cluster that is too old. */
import { agentLevelFirst } from "@aether/core/agent-protocol/endpoint";
import { connect, type Connection } from "../context/connection.ts";
import type { Invocation } from "../shell/command.ts";
import { exit, Failure, usage } from "../shell/failure.ts";
import type { Shell } from "../shell/shell.ts";

export async function withAgents<A>(call: Invocation, shell: Shell, use: (connection: Connection) => Promise<A>): Promise<A> {
  const connection = await connect(call, shell);
  try {
    return await use(connection);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    if (error.reason === "invalid") {
      const help = ["aether", ...call.command.path, "--help"].join(" ");
      const message = error.message
        .replace(/^the request's \w+: field /, "")
        .replace(
          /^"(class|pool|name|uses)"/,
          (_field, flag: string) => `--${flag} ${JSON.stringify(flag === "uses" ? call.integer(flag) : call.text(flag))}`,
        );
      throw usage(message, `see: ${help}`);
    }
    const things = call.command.path[0] === "artifact" ? "artifacts" : "agents";
    if (error.reason === "feature_level")
      throw new Failure(error.code, `${things} need feature level ${agentLevelFirst}, and this cluster is below it`, error.hint);
    if (error.reason !== "not_found" || !error.message.startsWith("there is nothing at ")) throw error;
    throw new Failure(
      exit.rejected,
      `${things} need release 0.3.0, and the member that answered is older`,
      "see: aether cluster upgrade --help",
    );
  } finally {
    connection.close();
  }
}
