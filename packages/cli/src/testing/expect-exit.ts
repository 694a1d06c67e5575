import { expect } from "vitest";
import type { Ended } from "./operator.ts";

/** Fails with what the command printed: an exit code alone does not say what went wrong. */
export function expectExit(ended: Pick<Ended, "code" | "stderr">, code: number): void {
  expect(ended.code, ended.stderr).toBe(code);
}
