/** The leader's check before it orders a system. It also holds for an installer from an old image, which verifies nothing. */
import type { World } from "../../kernel/world.ts";
import { trustInWorld, trustToSend } from "./state.ts";
import { signatureFault } from "./trust.ts";

/** Why the artifact is no signed system, or null. The leader does not read artifacts, so any statement about this digest will do. */
export function unsignedSystem(world: World, digest: string, now: number): string | null {
  const held = trustToSend(world, digest).endorsements.map(({ subject }) => subject);
  const subjects = [
    ...held.filter(({ namespace }) => namespace === "aether-system"),
    { namespace: "aether-system", digest } as const,
  ];
  const faults = subjects.map((subject) => signatureFault(trustInWorld(world), subject, now));
  return faults.includes(null) ? null : (faults[0] ?? null);
}
