/** A connection for a command that came with a later release. It explains the refusals of a cluster that is too old. */
import { levelFor, type Feature } from "@aether/core/internal/kernel/features";
import type { Invocation } from "../terminal/command.ts";
import { exit, Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { connect, type Connection } from "./connection.ts";

/** `things` is what the command's refusal calls its part of the feature, such as "workloads". */
export const withFeature = <A>(
  things: string,
  call: Invocation,
  shell: Shell,
  use: (connection: Connection) => Promise<A>,
  feature: Feature = "agents",
): Promise<A> => withFeatureLevel(things, call, shell, use, levelFor(feature));

/** Exported only for callers of earlier releases. Release 0.N.0 brought level N. */
export async function withFeatureLevel<A>(
  things: string,
  call: Invocation,
  shell: Shell,
  use: (connection: Connection) => Promise<A>,
  level = levelFor("agents"),
): Promise<A> {
  const connection = await connect(call, shell);
  try {
    return await use(connection);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // A single key may need a higher level than its command; the member's own words name it, or the agent that is too old.
    if (
      error.reason === "feature_level" &&
      !error.message.includes("the agent of ") &&
      !(Number(/feature level (\d+)/.exec(error.message)?.[1]) > level)
    )
      throw new Failure(error.code, `${things} need feature level ${level}, and this cluster is below it`, error.hint);
    if (error.reason !== "not_found" || !error.message.startsWith("there is nothing at ")) throw error;
    throw new Failure(
      exit.rejected,
      `${things} need release 0.${level}.0, and the member that answered is older`,
      "see: aether cluster upgrade --help",
    );
  } finally {
    connection.close();
  }
}
