import { expect, it } from "vitest";
import type { Ended } from "../../../testing/operator.ts";
import { checkClaim } from "./claims.ts";
import { newModel, nextPeriod, release } from "./model.ts";
import type { Visit } from "./visitor.ts";

const model = nextPeriod(newModel());
const [application] = model.applications;
release(application, model);
const visitor = { visit: async () => ({ outcome: "failed", text: "FATAL: password authentication failed" }) as Visit };

it.for([
  { line: `deploy ${application.owner}-1.toml --wait`, isClaim: true },
  { line: `app restore ${application.settings.name}/db --yes`, stderr: "it serves again\n", isClaim: true },
  { line: "node recover n1 --yes", stdout: "1 of 1 volumes of n1 are back, and all serves\n", isClaim: true },
  { line: `deploy ${application.owner}-1.toml --wait`, code: 5, isClaim: false },
  { line: `deploy ${application.owner}-1.toml --detach`, isClaim: false },
  { line: "deploy other-1.toml --wait", isClaim: false },
])("a failed visit after `$line` is a fault: $isClaim", async ({ line, isClaim, ...ended }) => {
  const checked = checkClaim(visitor, line, { code: 0, stdout: "", stderr: "", ...ended } as Ended, model);
  expect(await checked.catch((error: Error) => error.message)).toEqual(
    isClaim ? expect.stringContaining("says that") : undefined,
  );
});
