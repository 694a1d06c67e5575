/** Git's bundle, version 2: a few lines that name the branch and the commit that the reader must have, and then a pack. */
import type { Oid } from "./object.ts";
import { ProtocolFault } from "./pkt-line.ts";
import { branch } from "./repository.ts";

/** `base` is null in a full bundle. With `HEAD`, `git clone` checks the branch out. */
export function bundleHeader(tip: Oid, base: Oid | null): Buffer {
  const prerequisite = base === null ? "" : `-${base} \n`;
  return Buffer.from(`# v2 git bundle\n${prerequisite}${tip} HEAD\n${tip} ${branch}\n\n`);
}

/** The pack of a bundle, which must begin with this header. */
export async function* packInBundle(bundle: AsyncIterable<Buffer>, header: Buffer): AsyncIterable<Buffer> {
  let expected = header;
  for await (const piece of bundle) {
    const start = piece.subarray(0, expected.length);
    if (!start.equals(expected.subarray(0, start.length)))
      throw new ProtocolFault("a bundle has other commits than its name says");
    expected = expected.subarray(start.length);
    yield piece.subarray(start.length);
  }
}
