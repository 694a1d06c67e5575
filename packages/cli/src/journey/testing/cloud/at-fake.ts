/** The cloud journey as a test, at vendors' fakes with real machines. See docs/internals/testing/faults.md. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { backupServer, cloudLabObstacle } from "@aether/cloud/internal/testing/hosts/clouds/cloud-lab";
import type { CloudName } from "@aether/core/internal/config/cloud-settings";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { vendors, type Vendor } from "../../../testing/cloud-vendors.ts";
import { LabStage } from "../../../testing/lab-stage.ts";
import { keepForInspection, keptSecondsMax } from "../keep-lab.ts";
import { notesObstacle } from "../notes-project.ts";
import { Stranger } from "../rented/stranger.ts";
import { NotesVisitor } from "../rented/visitor.ts";
import { JourneyCluster, memberCount } from "./journey-cluster.ts";
import type { BackupRepository, JourneyPort } from "./port.ts";
import { chooseSteps, lastStep, runStep } from "./steps.ts";

const shortForm = "scan,balancer,loss,heal";

export function describeCloudJourney(provider: CloudName, rebuildProvider: CloudName = provider): void {
  const obstacle = notesObstacle("nmap") ?? cloudLabObstacle();
  const names = process.env["AETHER_JOURNEY_STEPS"] ?? (process.env["AETHER_TESTS"] === "short" ? shortForm : undefined);
  const chosen = [...chooseSteps(names), lastStep];
  const fakes: Vendor[] = [];
  let stage: LabStage;
  let cluster: JourneyCluster;
  let hasFailed = false;

  describe.skipIf(obstacle !== null)(`at the fake of ${provider}${obstacle === null ? "" : ` (skipped: ${obstacle})`}`, () => {
    beforeAll(async () => {
      stage = await LabStage.open("production");
      for (const name of new Set([provider, rebuildProvider])) fakes.push(await stage.addVendor(vendors[name]));
      cluster = new JourneyCluster({ ...(await connect(stage, fakes)), provider, rebuildProvider });
    }, 900_000);

    afterAll(
      async () => {
        await cluster.port.visitor.leave();
        if (hasFailed && process.env["AETHER_KEEP_LAB"] === "yes") await keepForInspection(stage.lab.hosts, stage.operator);
        await stage.dispose();
      },
      (keptSecondsMax + 60) * 1_000,
    );

    for (const step of [...chooseSteps(), lastStep]) {
      it.skipIf(!chosen.includes(step))(`${step.name}: ${step.title}`, { timeout: 900_000 }, async () => {
        if (hasFailed) throw new Error("an earlier step has failed");
        hasFailed = true;
        await runStep(cluster, step).catch(async (error: unknown) => {
          report(`FAILED ${step.name}: ${errorText(error)}\n${await cluster.describe()}\n${await stage.lab.describe()}`);
          throw error;
        });
        hasFailed = false;
        const countMachines = (): number => fakes.flatMap((vendor) => vendor.living()).length;
        await expect.poll(countMachines, { timeout: 60_000 }).toBe(step === lastStep ? 0 : memberCount);
        expect(stage.lab.clouds.flatMap(({ faults }) => [...faults])).toEqual([]);
        expect([...new Set(fakes.flatMap((vendor) => vendor.violations()))]).toEqual([]);
      });
    }
  });
}

const report = (line: string): void => void process.stderr.write(`${line}\n`);

async function connect(stage: LabStage, fakes: readonly Vendor[]): Promise<Omit<JourneyPort, "provider" | "rebuildProvider">> {
  const stranger = await Stranger.arrive(stage.lab);
  return {
    cluster: stage.operator.cluster,
    folder: stage.operator.folder,
    cloudKeys: {},
    repository: await findRepository(stage),
    patienceMs: 180_000,
    visitor: await NotesVisitor.arrive(stage.lab),
    aether: async (words) => {
      const ended = await stage.run(...words);
      if (!words.includes("json"))
        report(`${new Date().toISOString()} $ aether ${words.join(" ")}\n${ended.stderr}${ended.stdout}`);
      return ended;
    },
    scan: (addresses) => stranger.scanAddresses(addresses),
    deleteMachine: async (id) => fakes[0]?.vanish(id),
    listBilled: async () => fakes.flatMap(({ fake }) => fake.leftovers()),
    report,
  };
}

async function findRepository({ lab }: LabStage): Promise<BackupRepository> {
  const hostKey = await lab.hosts.on(backupServer.name, "cut -d' ' -f1,2 /etc/ssh/ssh_host_ed25519_key.pub");
  return {
    keys: { repository: `sftp:guest@${backupServer.address}:/home/guest/notes`, host_key: hostKey.trim() },
    secretKeys: { ssh_key: readFileSync(join(lab.hosts.folder, "key"), "utf8") },
  };
}
