/** What the managers' APIs share: paged lists, things found by name, and tasks. */
import { at, textAt } from "../bmc/json.ts";
import type { Session } from "../bmc/session.ts";

const pagesMax = 200;
const pollMs = 1_000;
const pollsMax = 300;

/** For a list that is written back: taking a missing one for empty would delete its entries. */
export function requiredList(resource: unknown, key: string): readonly unknown[] {
  const list = at(resource, key);
  if (!Array.isArray(list)) throw new Error(`the manager's answer has no list ${key}`);
  return list;
}

export function requiredText(resource: unknown, key: string): string {
  const text = textAt(resource, key);
  if (text === undefined) throw new Error(`the manager's answer has no ${key}`);
  return text;
}

export async function allPages(session: Session, first: string, items: string, next: string): Promise<readonly unknown[]> {
  const pages: (readonly unknown[])[] = [];
  for (let link = first; pages.length < pagesMax;) {
    const page = await session.get(link);
    pages.push(requiredList(page, items));
    const following = textAt(page, next);
    if (!following || following === link) return pages.flat();
    link = following;
  }
  throw new Error(`${session.origin}${first} has more than ${pagesMax} pages`);
}

/** The only one that has `name` under one of the keys. */
export function named(
  session: Session,
  what: string,
  name: string,
  among: readonly unknown[],
  ...keys: readonly string[]
): unknown {
  const found = among.filter((one) => keys.some((key) => textAt(one, key) === name));
  if (found.length === 1) return found[0];
  const known = among.map((one) => keys.flatMap((key) => textAt(one, key) || []).join(" = ")).join(", ");
  throw new Error(
    `there is ${found.length === 0 ? "no" : "more than one"} ${what} ${name}; found: ${session.quote(known) || "none"}`,
  );
}

/** `outcome` gives true for success, false while it runs, or the words of a failure. */
export async function awaitTask(session: Session, link: string, outcome: (task: unknown) => boolean | string): Promise<void> {
  for (let polls = 0; polls < pollsMax; polls++) {
    const result = outcome(await session.get(link));
    if (result === true) return;
    if (result !== false) throw new Error(`task ${session.quote(link)} has failed: ${session.quote(result)}`);
    await session.sleep(pollMs);
  }
  throw new Error(`task ${session.quote(link)} has not ended within ${(pollsMax * pollMs) / 60_000} minutes`);
}
