/** Asks the cluster what a command would put at stake, and sends the command with the consent to that. */
import type { Command } from "@aether/core/internal/kernel/command";
import { joinStakes, noStakes, type Stakes } from "@aether/core/internal/cluster/consent/shapes";
import { clientOf, type Api } from "../context/api.ts";
import { Failure } from "../terminal/failure.ts";

/**
 * `uploads`: the digests that the command names, and that may not be uploaded yet. A refusal gives no stakes: the command itself will be
 * refused, with its own reason. The member checks the consent in any case.
 */
export async function readStakes(api: Api, command: Command, uploads: readonly string[] = []): Promise<Stakes> {
  try {
    return await clientOf(api).stakes.preview({ body: { command, uploads } });
  } catch (error) {
    if (error instanceof Failure && error.reason !== null) return noStakes;
    throw error;
  }
}

export async function readAllStakes(api: Api, commands: readonly Command[]): Promise<Stakes> {
  return joinStakes(await Promise.all(commands.map((command) => readStakes(api, command))));
}
