import { secretController } from "@aether/core/secret/decide";
import { backupControllers } from "@aether/node/backup/passes";
import { expect, it } from "vitest";
import { registry } from "@aether/core/registry";
import { secretVersion } from "@aether/core/secret-version/secret-version";
import { fromPure, type NodeController } from "@aether/node/runner/controller";
import { Liveness, type LivenessPorts } from "@aether/node/sessions/liveness";

const pass = (): Promise<void> => Promise.resolve();

it("released controllers still name the nouns that wake them", () => {
  const [writer] = backupControllers({ current: { passes: { write: pass, push: pass } } });
  expect(secretController.watches.includes("secret")).toBe(true);
  expect(writer?.watches).toContain("backup");
});

it("so do those of released nouns, of the registry and of a class", () => {
  expect(secretVersion.controller?.watches).toContain("secret");
  expect(registry.nouns.find(({ name }) => name === "agent")?.controller?.watches).toContain("agent");
  expect(new Liveness({ timers: { now: () => 0 } } as LivenessPorts).watches).toContain("agent");
});

it("a pure controller keeps its own list on a node", () => {
  const controller: NodeController = fromPure({ name: "own", watches: ["setting"], reconcile: () => [] });
  expect(controller.watches.slice()).toEqual(["setting"]);
});
