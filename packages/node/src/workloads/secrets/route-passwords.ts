/** Entrances read a new value of their routes' passwords at once, and close the routes if they cannot use it. So a member refuses it first. */
import { routings } from "@aether/core/internal/delivery/routing/state";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { parseCredentials } from "../../agent/delivery/ingress/passwords.ts";

export function routePasswordsRefusal(world: World, path: string, value: Uint8Array): Rejection | null {
  if (world.countBy(routings, "secret", path) === 0) return null;
  const parsed = parseCredentials(new TextDecoder().decode(value));
  if (!("fault" in parsed)) return null;
  return reject(
    "invalid",
    `a route takes its passwords from the secret ${path}, and cannot use this value: ${parsed.fault}`,
    "give each user a line USER:PASSWORD, or the line of: htpasswd -nB USER",
  );
}
