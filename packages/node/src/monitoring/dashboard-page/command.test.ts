import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { aether } from "../../../page/text/command.ts";

it("a command leaves out what is empty, and repeats a flag for a list", () => {
  expect(aether`node drain ${"n1"} --reason ${""} --deadline ${undefined}`).toBe("aether node drain n1");
  expect(aether`app scale ${"web"} --instances ${0} --force?${true} --detach?${false}`).toBe(
    "aether app scale web --instances 0 --force",
  );
  expect(aether`x ${null} ${["a", "b c"]} --only ${["d", "-e"]} --for ${2}h`).toBe(
    "aether x a 'b c' --only d --only=-e --for 2h",
  );
});

it("a shell reads each value as one word", () => {
  const text = `it's $(exit 1) \`a\` "b" * ; \n ~`;
  expect(execFileSync("sh", ["-c", `aether() { printf '%s|' "$@"; }; ${aether`x ${text} --reason ${text}`}`]).toString()).toBe(
    `x|${text}|--reason|${text}|`,
  );
});
