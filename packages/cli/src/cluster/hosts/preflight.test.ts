import { expect, it } from "vitest";
import { formatWarnings } from "./preflight.ts";

it("warns once of what several hosts have in common", () => {
  const slow = { check: "disk", ok: true, verdict: "warning", detail: "slow", hint: "use an SSD" } as const;
  const warnings = [
    { ...slow, host: "alpha" },
    { ...slow, host: "beta", detail: "very slow" },
    { ...slow, host: "gamma" },
  ];
  expect(formatWarnings(warnings)).toEqual(["alpha and gamma, disk: slow; use an SSD", "beta, disk: very slow; use an SSD"]);
});
