/** The API's endpoints of a member for itself (core/api/member.ts declares them). */
import { AetherApi } from "@aether/core/api/api";
import { reject, type Rejection } from "@aether/core/kernel/command";
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder";
import type { Aetherd } from "../daemon/aetherd-process.ts";
import { exitCodes } from "../process/exit-codes.ts";
import { startedAt } from "../daemon/own-status.ts";
import type { Running } from "./handler-parts.ts";

/** The answer is on its way by then. */
const endAfterMs = 50;

export const memberGroup = (d: Aetherd, running: Running) =>
  HttpApiBuilder.group(AetherApi, "member", (group) =>
    group
      .handle("backupToken", ({ payload }) => running(() => keepToken(d, payload.token)))
      .handle("restart", () => running(async () => restartAfterAnswer(d, "an operator asked for a restart"))),
  );

export function restartAfterAnswer(d: Aetherd, why: string): { readonly started: number } {
  setTimeout(() => void d.end(exitCodes.restart, why), endAfterMs);
  return { started: startedAt };
}

async function keepToken(d: Aetherd, token: string | null): Promise<{ readonly changed: boolean } | Rejection> {
  try {
    return { changed: await d.settings.setToken(token) };
  } catch (error) {
    const message = `the token cannot be written: ${error instanceof Error ? error.message : String(error)}`;
    return reject("not_ready", message, "look at the folder of this member's configuration");
  }
}
