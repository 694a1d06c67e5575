import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { beginOrForce, refuseLastCopies } from "./shutdown.ts";

it.each([
  [true, "only n3 holds artifact", "see: aether artifact show"],
  [false, "only n3 holds a role bundle's blob", "see: aether cluster status"],
])("the refusal of a last copy names a command that works (`artifact show` finds it: %s)", async (isShown, message, hint) => {
  const call = async (_method: string, path: string) => {
    if (path.endsWith("/last-copies") || isShown) return { digests: [`sha256:${"ab".repeat(32)}`] };
    throw new Failure(exit.notFound, "there is no artifact", "");
  };
  await expect(refuseLastCopies({ call } as unknown as Api, "n3")).rejects.toMatchObject({
    message: expect.stringContaining(message),
    hint: expect.stringContaining(hint),
  });
});

it.each([
  { managed: false, fate: "stays on its disk, out of the cluster's reach" },
  { managed: true, fate: "is deleted" },
])("a forced shutdown says that a volume $fate (made by the provider: $managed)", async ({ managed, fate }) => {
  const facts = { node: "a1", sizeBytes: 2 ** 30, usedBytes: null, lastBackupAt: null, owner: null };
  const stakes = { volumes: [{ ...facts, volume: "db.0.data", effect: "deleted", needsConsent: true }], serving: [] };
  const call = async (_method: string, path: string) => (path.includes("/stakes/") ? stakes : { member: 0, agent: { managed } });
  const printed: string[] = [];
  const shell = { inIsTerminal: false, err: (text: string) => void printed.push(text) } as Shell;
  const options = { force: true, reason: "old", withinMs: 0, inform: () => undefined };
  await expect(beginOrForce({ call } as unknown as Api, shell, "a1", options, [])).rejects.toThrow("needs your consent");
  expect(printed.join("")).toContain(`volume db.0.data ${fate} (1 GiB on a1, no backup)`);
});
