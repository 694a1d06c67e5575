/** One node's row: reading it, asking for a change of its duty, and following that to its end. */
import { clientOf, once, type Api, type NodeAnswer, type Written } from "../context/api.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { isNotReady, waitFor, type Probed } from "../terminal/wait.ts";

export const readNode = (api: Api, name: string): Promise<NodeAnswer> => clientOf(api).nodes.get(name);

/** The row, or null when the node is not (or no longer) known. */
export async function findNode(api: Api, name: string): Promise<NodeAnswer | null> {
  try {
    return await readNode(api, name);
  } catch (error) {
    if (error instanceof Failure && error.code === exit.notFound) return null;
    throw error;
  }
}

/** What one member has of a node, for commands that work without a quorum. Null when none says. */
export const peekNode = (api: Api, name: string): Promise<NodeAnswer | null> =>
  clientOf(api)
    .nodes.get(name, { query: { consistency: "stale" }, timeoutMs: 3_000 })
    .catch((error: unknown) => {
      if (error instanceof Failure) return null;
      throw error;
    });

/** Asks for a change of duty. The request key makes it one request however often the connection breaks. */
export const askDuty = (api: Api, name: string, verb: "drain" | "undrain" | "shutdown", body: object): Promise<Written> =>
  clientOf(api).nodes[verb](name, once({ body }));

export interface DutyWait {
  readonly api: Api;
  readonly name: string;
  readonly what: string;
  readonly withinMs: number;
  readonly inform: (text: string) => void;
}

/** Polls the row until `evaluate` says that it is ready. A change of leader meanwhile is waited out. */
export function followNode<A>(w: DutyWait, evaluate: (node: NodeAnswer | null) => Probed<A> | Promise<Probed<A>>): Promise<A> {
  const hint = `it goes on without you: aether node show ${w.name}`;
  const wait = { what: w.what, withinMs: w.withinMs, everyMs: 100, inform: w.inform, hint, waitsOut: isNotReady };
  return waitFor(wait, async () => evaluate(await findNode(w.api, w.name)));
}
