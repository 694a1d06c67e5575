/** The bad states of the runbooks at a fake vendor, on the file that `aether cluster init` writes. The steps build on each other. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { bookKeys } from "@aether/cloud/internal/contract/derivation";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { afterAll, beforeAll, describe, expect } from "vitest";
import { CloudStage } from "../testing/cloud-stage.ts";
import { hetzner } from "../testing/cloud-vendors.ts";
import { deployNotes, repositoryPassword } from "./testing/lost-cluster.ts";
import { itLeadsHome } from "./testing/way-home.ts";

/** The entrances listen on port 80, each at its machine's address of 127.0.0.0/8. */
const canRun = process.getuid?.() === 0 && pathOf("restic") !== undefined;
let stage: CloudStage<ReturnType<typeof hetzner>>;

const visit = async (url: string, method = "GET"): Promise<string> => (await fetch(url, { method })).text();
const machineOf = (node: string): string =>
  [...stage.room.machines].findLast(([, { name }]) => name.includes(`-${node}`))?.[0] ?? expect.unreachable(node);

async function switchOff(node: string): Promise<void> {
  const machine = machineOf(node);
  stage.vendor.crash(machine);
  // Without the mark of a stop, a server that is off in its first minute counts as starting.
  Object.assign(stage.vendor.fake.servers.get(Number(machine))?.labels ?? {}, { [bookKeys.power]: "off" });
}

describe.skipIf(!canRun)("in a cloud, first remedies lead to a served visitor", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    stage = await CloudStage.open("shop", 3, hetzner);
    const { operator } = stage;
    Object.assign(operator.env, stage.env);
    operator.runMs = 300_000;
    rmSync(operator.file);
    await operator.succeed("cluster", "init", operator.file, "--provider", "hetzner", "--name", "shop");
    const { stdout } = await operator.succeed("cluster", "bootstrap", operator.file);
    const repository = join(operator.folder, "restic");
    makeQuickRepository(repository, repositoryPassword);
    await deployNotes(operator, process.execPath, repository);
    await visit(`${/^entrances: (\S+)/m.exec(stdout)?.[1]}/order`, "POST");
    await operator.succeed("app", "backup", "create", "notes");
  }, 600_000);
  afterAll(() => stage.dispose(), 120_000);

  itLeadsHome(() => ({
    operator: stage.operator,
    visit,
    interrupt: switchOff,
    destroy: async (node) => stage.vendor.vanish(machineOf(node)),
  }));
});
