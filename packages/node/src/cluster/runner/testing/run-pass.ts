import type { Command } from "@aether/core/internal/kernel/command";
import type { Wakeup } from "@aether/core/internal/kernel/controller";
import { finish } from "@aether/core/internal/kernel/steps";
import type { Reconciler } from "../controller.ts";

/** The commands of one pass, without a runner. */
export async function runPass(reconciler: Reconciler, wakeup: Wakeup, now: number): Promise<readonly Command[]> {
  const pass = reconciler.reconcile(wakeup, now);
  return "next" in pass ? finish(pass) : await pass;
}
