import { expect, it } from "vitest";
import { runFlagOptions } from "../plan/run-flags.ts";
import { chooseRunOptions } from "./soak.ts";

it.each(Object.keys(runFlagOptions).filter((flag) => flag !== "short"))("a soak passes --%s on to its runs", (flag) => {
  expect(chooseRunOptions(7, { [flag]: true })).toEqual({ seed: 7, [flag]: true });
});
