import type { View } from "../../ports.ts";

/** The things of a noun in a view, by id. No id finds a property of every object. */
export function thingsOf<T>({ things }: View, noun: string): Readonly<Record<string, T>> {
  const found: Record<string, T> = Object.create(null);
  for (const thing in things) if (thing.startsWith(`${noun}/`)) found[thing.slice(noun.length + 1)] = things[thing] as T;
  return found;
}
