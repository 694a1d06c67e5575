import type { World } from "../../kernel/world.ts";
import { profileOf } from "../../sites/profile/state.ts";

interface BootPolicy {
  readonly attempts: number;
  readonly confirmWithinMs: number;
  readonly rollback: boolean;
}

/** A host deployment's terms for a trial, made as strict as those of the site's profile. */
export function withBootPolicy(world: World, asked: BootPolicy): BootPolicy {
  const { attempts = Infinity, confirmWithinMs = Infinity, rollback = false } = profileOf(world)?.boot ?? {};
  return {
    attempts: Math.min(asked.attempts, attempts),
    confirmWithinMs: Math.min(asked.confirmWithinMs, confirmWithinMs),
    rollback: asked.rollback || rollback,
  };
}
