/** The digest by which a repeated request is recognised. It is stored in the log, so every release must compute the same. */
import { hash } from "node:crypto";
import type { Command } from "@aether/core/internal/kernel/command";
import { packView } from "./value-codec.ts";

/** 96 bits. The order of the top-level fields does not matter. */
export function fingerprintCommand(command: Command): string {
  const fields = Object.entries(command).filter(([, value]) => value !== undefined);
  fields.sort(([a], [b]) => (a < b ? -1 : 1));
  return hash("sha256", packView(fields), "base64url").slice(0, 16);
}
