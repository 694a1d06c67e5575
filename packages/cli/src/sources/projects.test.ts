import { expect, it } from "vitest";
import { aetherInFolder as aether } from "./testing/in-folder.ts";

const shop = { "compose.yaml": "name: shop\nservices:\n  web:\n    image: web:${TAG:?}\n", ".env": "TAG=1" };

it("validate reads a named Compose file beside others, and tells its faults by their lines", async () => {
  const files = { ...shop, "job.toml": 'command = ["true"]' };
  expect(await aether("validate DIR DIR/compose.yaml", files)).toContain("no faults in 2 files: 2 objects");
  await expect(aether("validate DIR/compose.yaml", { ...shop, ".env": "" })).rejects.toThrow(
    "compose.yaml:4: services.web.image needs",
  );
});

it("a folder gives no Compose file, so one beside its imported blueprint does no harm", async () => {
  const files = { ...shop, "blueprint.toml": 'name = "shop"\n[[services]]\ncommand = ["true"]' };
  expect(await aether("validate DIR", files)).toContain("no faults in 1 file");
  await expect(aether("validate DIR DIR/compose.yaml", files)).rejects.toThrow("application shop is also in");
  await expect(aether("validate DIR", shop)).rejects.toMatchObject({ hint: expect.stringContaining("only if it is named") });
});
