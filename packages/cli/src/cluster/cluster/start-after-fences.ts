/**
 * A node that has just died is about to be fenced, and that is also when its operator starts it. The fence cannot tell the new start from the
 * old one, and switches the node off again. So a start that has failed waits for such fences, and is tried once more.
 */
import type { FenceShown } from "@aether/core/internal/fencing/fence/shapes";
import { Failure } from "../../base/terminal/failure.ts";
import { waitFor } from "../../base/terminal/wait.ts";

type Fence = Pick<FenceShown, "node" | "state" | "since">;

interface Ports {
  readonly readFences: () => Promise<readonly Fence[]>;
  readonly report: (text: string) => void;
  readonly withinMs: number;
}

export async function startAfterFences<Result>(
  start: () => Promise<Result>,
  { readFences, report, withinMs }: Ports,
): Promise<Result> {
  const beganAt = Date.now();
  const hasInterfered = ({ state, since }: Fence): boolean =>
    state === "acting" || (state === "proven" && (since ?? 0) >= beganAt);
  try {
    return await start();
  } catch (error) {
    // Members that cannot answer have fenced nobody either.
    const fences = error instanceof Failure ? await readFences().catch(() => []) : [];
    if (!fences.some(hasInterfered)) throw error;
  }
  await waitFor({ what: "every fence has ended", withinMs, inform: report, hint: "see: aether fence list" }, async () => {
    const acting = (await readFences()).find(({ state }) => state === "acting");
    return acting === undefined
      ? { ready: null }
      : { waiting: `a fence is switching ${acting.node} off; it is started afterwards` };
  });
  return start();
}
