import { expect, it } from "vitest";
import type { CatalogShown } from "../backup/shapes.ts";
import type { VolumeShown } from "../volume/shapes.ts";
import { bringVolumesBack, type RecoveryClient } from "./bring-back.ts";
import type { VolumeRecovery } from "./plan.ts";

const plan: readonly VolumeRecovery[] = [
  { volume: "files", name: "shop/files", source: { kind: "backup", backup: "4f1c2ab9", at: 1 } },
  { volume: "db", name: "shop/db", source: { kind: "replica", node: "n3", at: 1 } },
];

async function recover(isLost: RecoveryClient["isLost"]) {
  const requests: string[] = [];
  const client: RecoveryClient = {
    readVolume: async () => ({ node: "n2" }) as VolumeShown,
    readCatalog: async (volume) => ({ volume, jobs: [], restorePlan: { staysOn: "n2" } }) as unknown as CatalogShown,
    isLost,
    requestPromotion: async (volume) => requests.push(`promote ${volume}`),
    awaitPromotion: () => Promise.resolve(),
    requestJob: async (volume, _task, { plannedVolumes }) =>
      String(requests.push(`restore ${volume} without ${plannedVolumes?.[0]?.staysOn}`)),
    awaitRestore: () => Promise.resolve(),
    describeFailure: (error) => (error as Error).message,
  };
  const notBack = await bringVolumesBack(client, plan);
  return { requests, notBack: notBack.map(({ what }) => what) };
}

it("replicas are promoted before backups are restored", async () => {
  expect(await recover(async () => true)).toEqual({ requests: ["promote db", "restore files without n2"], notBack: [] });
});

it("no older copy replaces a volume that has come back since the plan", async () => {
  expect(await recover(async () => false)).toEqual({ requests: [], notBack: [] });
});

it("no older copy replaces the data of a node that has returned", async () => {
  expect(await recover(() => Promise.reject(new Error("n2 answers")))).toEqual({
    requests: [],
    notBack: ["shop/db: n2 answers", "shop/files: n2 answers"],
  });
});
