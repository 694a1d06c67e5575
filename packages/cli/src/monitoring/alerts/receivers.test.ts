import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { parseCommandLine } from "../../base/terminal/parse.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { commands, groups } from "../../commands.ts";
import { set } from "./receivers.ts";

const url = "${secrets:alerts/private}";

/** Resolves with all that is printed. The cluster has the receiver, and lacks its secret. */
async function setReceiver(...flags: readonly string[]): Promise<string> {
  const answer = { receivers: [{ name: "ops", target: { type: "slack", url } }], secrets: [], stores: [] };
  let printed = "";
  const print = (text: string): void => void (printed += text);
  const shell = {
    out: print,
    err: print,
    home: "/nowhere",
    env: { AETHER_SECRET_ALERTS_PRIVATE: "private" },
  } as unknown as Shell;
  const parsed = parseCommandLine(["alert", "receiver", "set", "ops", ...flags], commands, groups);
  if (parsed.kind !== "run") return expect.unreachable(parsed.kind);
  await set.use({ call: async () => answer } as unknown as Api, parsed.call, shell);
  return printed;
}

it("gives the cluster a secret of this computer only if the command line names it", async () => {
  expect(await setReceiver("--url", url)).toContain("secret alerts/private is now stored");
  expect(await setReceiver("--severity", "critical")).not.toContain("is now stored");
});
