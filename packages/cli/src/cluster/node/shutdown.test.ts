import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { refuseLastCopies } from "./shutdown.ts";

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
