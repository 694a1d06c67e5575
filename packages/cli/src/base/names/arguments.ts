/**
 * Turns the names on a command line into ids before the command runs, so that no command has to (docs/internals/delivery.md).
 *
 * | the name matches | the command |
 * |---|---|
 * | one thing | gets its id. A command of applications gets a service's full name, because an application may be called as the id is |
 * | several | is refused, with their full names |
 * | nothing | gets the word as it is, and says in its own way that there is no such thing. A full name is refused here |
 */
import { splitEnding, type NameKind, type NameMatch } from "@aether/core/internal/workloads/names/words";
import type { Api } from "../context/api.ts";
import { connect } from "../context/connection.ts";
import { readContexts } from "../context/contexts.ts";
import { withStaleReads } from "../context/stale-reads.ts";
import { namedValues, type Invocation, type NamedValue, type NameSlot } from "../terminal/command.ts";
import { exit, Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { stale } from "../terminal/stale.ts";
import { lookUpNames } from "./lookup.ts";

type Matches = ReadonlyMap<string, readonly NameMatch[]>;

/** Anything else is no name, such as the number of an instance, and is left to the command. */
const namePattern = /^(?:[a-z][a-z0-9-]{0,62}\/)?[a-z][a-z0-9-]{0,62}(?:\.[\w*.-]{1,130})?$/i;
const wholeValue = /^.+$/g;
const candidatesShownMax = 10;

export async function resolveArguments(call: Invocation, shell: Shell): Promise<Invocation> {
  const values = namedValues(call).filter((value) => value.slots.some((slot) => wordsIn(value, slot).length > 0));
  // Without any context the command fails by itself, or needs no cluster.
  if (values.length === 0 || (await readContexts(shell.home)).contexts.length === 0) return call;
  const matches = await lookUpSlots(call, shell, values);
  const resolved = new Map(
    values.map((value) => [value.name, value.texts.map((text) => resolveText(call, value, text, matches))]),
  );
  const found = [...matches.values()].flatMap((ofSlot) => [...ofSlot.values()].flat());

  const args = Object.fromEntries(Object.entries(call.args).map(([name, given]) => [name, resolved.get(name)?.[0] ?? given]));
  return {
    ...call,
    args,
    typedArgs: call.args,
    fullNames: new Map(found.map(({ id, fullName }) => [id, fullName])),
    arg: (name) => args[name] ?? call.arg(name),
    text: (name) => resolved.get(name)?.[0] ?? call.text(name),
    texts: (name) => resolved.get(name) ?? call.texts(name),
  };
}

const wordsIn = ({ texts }: NamedValue, { within = wholeValue }: NameSlot): readonly string[] =>
  texts.flatMap((text) => text.match(within) ?? []).filter((word) => namePattern.test(word));

async function lookUpSlots(
  call: Invocation,
  shell: Shell,
  values: readonly NamedValue[],
): Promise<ReadonlyMap<NameSlot, Matches>> {
  try {
    const connection = await connect(call, shell);
    return await askCluster(connection.api, call, shell, values).finally(() => connection.close());
  } catch (error) {
    // Commands that erase a host take a consent, and must work when the cluster is gone. Its words then stay as they are.
    const isOnlyConsent = values.every(({ slots }) => slots.every(({ isConsent }) => isConsent));
    if (error instanceof Failure && isOnlyConsent) return new Map();
    throw error;
  }
}

async function askCluster(
  api: Api,
  call: Invocation,
  shell: Shell,
  values: readonly NamedValue[],
): Promise<Map<NameSlot, Matches>> {
  const reads = withStaleReads(api, shell);
  const options = { stale: call.command.flags.includes(stale) && call.switched("stale") };
  const found = new Map<NameSlot, Map<string, readonly NameMatch[]>>();
  for (const value of values)
    for (const slot of value.slots) {
      const matches = found.getOrInsertComputed(slot, () => new Map<string, readonly NameMatch[]>());
      for (const kind of slot.kinds) {
        const open = wordsIn(value, slot).filter((word) => (matches.get(word) ?? []).length === 0);
        for (const [word, ofWord] of await lookUpNames(reads, kind, open, options)) matches.set(word, ofWord);
      }
    }
  return found;
}

/** The first slot that has a place in the text replaces the names there. */
function resolveText(call: Invocation, { slots }: NamedValue, text: string, matches: ReadonlyMap<NameSlot, Matches>): string {
  const slot = slots.find(({ within = wholeValue }) => text.search(within) >= 0);
  if (slot === undefined) return text;
  return text.replaceAll(slot.within ?? wholeValue, (word) => {
    const ofWord = matches.get(slot)?.get(word);
    if (ofWord === undefined || (ofWord.length === 0 && slot.mayBePath === true)) return word;
    return slot.isConsent === true ? resolveConsent(call, word, ofWord) : resolveWord(call, word, slot.kinds, ofWord);
  });
}

function resolveWord(call: Invocation, word: string, kinds: readonly NameKind[], matches: readonly NameMatch[]): string {
  const [match, other] = matches;
  if (other !== undefined) throw ambiguous(call, word, matches);
  if (match !== undefined) return kinds.includes("app") && splitEnding(match.id).ending === "" ? match.fullName : match.id;
  if (!word.includes("/")) return word;
  const hint = kinds.includes("volume") ? "see: aether volume list" : "see: aether app list";
  throw new Failure(exit.notFound, `there is no ${word}`, hint, "not_found");
}

/**
 * A plan also asks about volumes that it is about to make, whose names and ids match nothing yet. So the word itself stays in the consent.
 * If no match has it as its id, there is no data under that id, and the consent can lose none.
 */
function resolveConsent(call: Invocation, word: string, matches: readonly NameMatch[]): string {
  if (matches.some(({ id }) => id === word)) return resolveWord(call, word, ["volume"], matches);
  const [match, other] = matches;
  return match === undefined || other !== undefined ? word : `${word},${match.id}`;
}

function ambiguous({ command }: Invocation, word: string, matches: readonly NameMatch[]): Failure {
  const shown = matches.slice(0, candidatesShownMax).map(({ fullName }) => fullName);
  const rest = matches.length > shown.length ? ` and ${matches.length - shown.length} more` : "";
  // The word may come from the log or from JSON, which hold ids.
  const withId = matches.find(({ id }) => id === word);
  const origin = withId === undefined ? "" : `; where ${word} is an id, as in the log, it is ${withId.fullName}`;
  const hint = `give aether ${command.path.join(" ")} the full name${origin}`;
  return new Failure(exit.usage, `${word} is ambiguous: it can mean ${shown.join(", ")}${rest}`, hint);
}
