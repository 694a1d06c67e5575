/** The guest has no system: the test reads and writes its disk while it is stopped. */
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { canRunGuests } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { expect, it, onTestFinished } from "vitest";
import { Operator } from "../../../testing/operator.ts";

const machine = `name = "pc"
kind = "vm"
image = "./blank.raw"
memory = "128MiB"
stop = { grace = "0s" }
volumes = [{ name = "root", path = "/", size = "8MiB", driver = "folder" }]`;

it.skipIf(!canRunGuests)("`workload restore` goes back to a snapshot, and undoes that", { timeout: 240_000 }, async () => {
  const operator = new Operator(
    "undo",
    '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n',
  );
  onTestFinished(() => operator.dispose());
  operator.env["AETHER_VM_NETWORK"] = "isolated";
  writeFileSync(join(operator.folder, "blank.raw"), Buffer.alloc(2 ** 20, "old"));
  writeFileSync(join(operator.folder, "pc.toml"), machine);
  await operator.succeed("cluster", "bootstrap", "--config", operator.file);
  await operator.succeed("run", join(operator.folder, "pc.toml"));
  await operator.succeed("workload", "stop", "pc");
  const [disk = ""] = globSync(join(operator.folder, "**/volumes/pc.0.root/disk.raw"));

  await operator.succeed("workload", "snapshot", "create", "pc", "--name", "one");
  writeFileSync(disk, "new", { flag: "r+" });
  await operator.succeed("workload", "restore", "pc", "--snapshot", "one", "--yes");
  expect(readFileSync(disk).toString("latin1", 0, 3)).toBe("old");
  await operator.succeed("workload", "restore", "pc", "--undo", "--yes");
  expect(readFileSync(disk).toString("latin1", 0, 3)).toBe("new");
});
