/** A replaced node's entrance is listed at its old address until the new agent has reported. People copy that address into their DNS records. */
import { parseAddress } from "@aether/core/internal/kernel/address";
import { clientOf, type Api } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import { waitFor } from "../../base/terminal/wait.ts";

interface Move {
  readonly name: string;
  /** The member's addresses, as HOST:PORT. */
  readonly from: string | null;
  readonly to: string;
}

/** Resolves with false if the old address is still listed in the end. */
export async function awaitMovedEntrance(
  api: Api,
  move: Move,
  inform: (text: string) => void,
  withinMs = 60_000,
): Promise<boolean> {
  const oldHost = parseAddress(move.from ?? "")?.host;
  if (oldHost === undefined || oldHost === parseAddress(move.to)?.host) return true;
  const what = `the entrance of ${move.name} starts on its new host`;
  const moved = waitFor({ what, withinMs, everyMs: 500, inform }, async () => {
    const { entrances = [] } = (await orNull(clientOf(api).entrances.list())) ?? {};
    const isStale = entrances.some(({ node, host }) => node === move.name && host === oldHost);
    return isStale ? { waiting: what } : { ready: true };
  });
  return moved.catch(() => false);
}
