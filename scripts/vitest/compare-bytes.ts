/** vitest lists every index of a buffer to compare it, which takes seconds for a few MiB. */
import { expect } from "vitest";

/** Undefined leaves the pair to vitest. */
function compareBytes(one: unknown, other: unknown): boolean | undefined {
  if (!(one instanceof Uint8Array && other instanceof Uint8Array) || one.constructor !== other.constructor) return undefined;
  return Buffer.compare(one, other) === 0;
}

expect.addEqualityTesters([compareBytes]);
