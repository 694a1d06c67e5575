import { createHash } from "node:crypto";
import { expect, it } from "vitest";
import { digestInTurns } from "./plan-answer.ts";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";

it.each([["aether cluster scale --members N changes that", "aether cluster scale --nodes N changes that"]])(
  "a plan that says `%s` has the digest of the releases that said `%s`",
  async (today, released) => {
    const keptFor = (why: string) => ({ id: "a", noun: "node", why });
    const expected = createHash("sha256")
      .update(canonicalJson(keptFor(released)))
      .digest("hex");
    expect(await digestInTurns({ things: [], kept: [keptFor(today)] } as never)).toBe(expected);
  },
);
