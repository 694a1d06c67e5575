import { secretController } from "@aether/core/secret/decide";
import { backupControllers } from "@aether/node/backup/passes";
import { expect, it } from "vitest";

const pass = (): Promise<void> => Promise.resolve();

it("released controllers still name the nouns that wake them", () => {
  const [writer] = backupControllers({ current: { passes: { write: pass, push: pass } } });
  expect(secretController.watches.includes("secret")).toBe(true);
  expect(writer?.watches).toContain("backup");
});
