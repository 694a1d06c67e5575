/** A script stands in for podman. The real engine runs in the guest and on the rented servers. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { Launcher } from "../launcher.ts";
import { dataDirOf, disposeTask, noInputs, taskOf } from "../testing/task.ts";
import { amendNetavark } from "./amend-netavark.ts";
import { PodmanEngine } from "./podman-engine.ts";
import { pidFile } from "./podman.ts";

vi.mock("./amend-netavark.ts");

it.skipIf(process.getuid?.() !== 0)("netavark's work is amended as soon as a container has started", async () => {
  const task = taskOf({ kind: "container" });
  const dataDir = dataDirOf(task);
  const script = `#!/bin/sh\n[ "$1" = start ] || exit 0\necho $$ >${pidFile(task)}\nexec sleep 50\n`;
  writeFileSync(join(dataDir, "podman"), script, { mode: 0o700 });
  vi.stubEnv("PATH", `${dataDir}:${process.env["PATH"]}`);
  onTestFinished(() => disposeTask(task).finally(() => vi.unstubAllEnvs()));
  const engine = new PodmanEngine(dataDir, new Launcher(dataDir));
  const pidsWhenAmended: (number | null)[] = [];
  vi.mocked(amendNetavark).mockImplementation(async () => {
    pidsWhenAmended.push(engine.pidOf(task));
    return null;
  });
  await engine.run(task, noInputs, "image");
  expect(pidsWhenAmended).toEqual([expect.any(Number)]);
});
