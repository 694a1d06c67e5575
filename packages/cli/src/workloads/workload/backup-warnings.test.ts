import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { listBackupWarnings } from "./fit-warnings.ts";

const spec = { template: { command: [], volumes: [{ name: "data" }] } } as unknown as WorkloadSpec;

it.each([
  [{}, []],
  [{ volume_backup: { repository: "/backups" } }, ["no restic"]],
])("a volume without a repository is planned only under a default policy: %j", async (configuration, warnings) => {
  const call = async (method: string) => (method === "GET" ? { configuration } : { fit: { warnings: ["no restic"] } });
  expect(
    await listBackupWarnings({ call } as unknown as Api, { object: { kind: "workload", name: "db", spec }, specs: [spec] }),
  ).toEqual(warnings);
});
