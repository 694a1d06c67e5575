/**
 * Hints are written with ids, as in `aether logs ${id}`, by the command line and by members. An id may be ambiguous as a name, or no longer
 * be the name at all. So every text for people passes here, and a hint gets the full name where the id will not do.
 */
import { chooseTypable, findHintedNames, nameKinds, replaceHintedNames } from "@aether/core/internal/workloads/names/words";
import { connectContext } from "../context/connection.ts";
import type { Context } from "../context/contexts.ts";
import { Failure } from "../terminal/failure.ts";
import { lookUpNames } from "./lookup.ts";

/** A hint is not worth waiting for. With its id, the command that it suggests still lists the full names. */
const quickly = { stale: true, timeoutMs: 1_000 };

export async function withTypableNames(text: string, context: Context): Promise<string> {
  const hinted = findHintedNames(text);
  if (hinted.length === 0) return text;
  const typable = new Map<string, string>();
  try {
    const connection = await connectContext(context);
    const lookUp = async (): Promise<void> => {
      for (const kind of nameKinds) {
        const words = hinted.flatMap((name) => (name.kind === kind ? name.word : []));
        for (const [word, matches] of await lookUpNames(connection.api, kind, words, quickly))
          typable.set(`${kind} ${word}`, chooseTypable(word, matches));
      }
    };
    await lookUp().finally(() => connection.close());
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
  return replaceHintedNames(text, ({ word, kind }) => typable.get(`${kind} ${word}`) ?? word);
}
