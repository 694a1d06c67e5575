import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { agentFolder } from "@aether/node/internal/cluster/configuration/agent-folder";
import { expect, it, onTestFinished } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { refuseWithRootDisks, refuseWithVolumes } from "./leave.ts";

it("an agent does not leave with a stopped machine's root disk, but with a container's files", async () => {
  const path = mkdtempSync(join(tmpdir(), "aether-leave-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const host = { folder: agentFolder(path), spell: (command: string) => command };
  const keep = (task: string, file: string): void => {
    mkdirSync(join(path, "tasks", task, "kept"), { recursive: true });
    writeFileSync(join(path, "tasks", task, "kept", file), "");
  };
  await refuseWithRootDisks(host, "a1");
  keep("web.0.0000000a", "engine");
  await refuseWithRootDisks(host, "a1");
  keep("pc.0.0000000b", "root.qcow2");
  await expect(refuseWithRootDisks(host, "a1")).rejects.toMatchObject({
    code: exit.rejected,
    message: expect.stringContaining("the root disk of pc.0,"),
  });
});

const origin = { application: "notes", service: "db", release: 1 };
const placed = { "placement/db-2.0.0000000a": { wanted: "running", workload: "db-2", slot: "0", origin } };

it.each([
  ["notes._app.pages", { fullName: "notes/pages" }, "notes/pages"],
  ["db-2.0.data", {}, "notes/db.0.data"],
  ["scratch", {}, "scratch"],
])("an agent that does not leave with the volume %s gives its name", async (id, fields, name) => {
  const things = { ...placed, [`volume/${id}`]: { wanted: "kept", ...fields } };
  const folder = { readView: async () => ({ things }) } as never;
  await expect(refuseWithVolumes({ folder, spell: (command) => command }, "a1")).rejects.toThrow(`has of volume ${name}`);
});
