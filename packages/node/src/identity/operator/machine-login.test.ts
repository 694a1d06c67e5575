import { succeed } from "effect/Effect";
import { make as redact } from "effect/Redacted";
import { expect, it } from "vitest";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { operators } from "@aether/core/internal/identity/operator/state";
import { loginKeyLabels } from "../../cluster/enrollment/machine-login.ts";
import type { OpenProvider } from "../../cluster/provider/open.ts";
import { certifyMachineLogin, type MachineLoginDeps } from "./machine-login.ts";

const labelledKey = "a".repeat(64);
const vendor = {
  provider: { compute: { get: () => succeed({ labels: loginKeyLabels(labelledKey) }) } },
  secrets: { clusterSecret: redact("the secret of this cluster") },
  close: async () => undefined,
} as unknown as OpenProvider;

const operator = { role: "operator", issue: 1, revoked: null };
const rows: Record<string, object> = {
  [`${cloudInstances.name}/n1`]: { id: "7" },
  [`${operators.name}/admin`]: { ...operator, admin: true },
  [`${operators.name}/operator`]: operator,
  [`${operators.name}/revoked`]: { ...operator, admin: true, revoked: {} },
};
const get = ({ name }: { name: string }, id: string) => rows[`${name}/${id}`] && { index: 1, row: rows[`${name}/${id}`] };
const member = {
  configuration: { node: { name: "n1" }, cluster: { name: "home" } },
  store: { world: { get, all: () => [] } },
  log: { warn: () => undefined },
} as unknown as MachineLoginDeps;
const certify = (person: string, key: string) => certifyMachineLogin(member, person, key, async () => vendor);

it("an admin gets a certificate only for the key that the vendor shows", async () => {
  expect(await certify("admin", labelledKey)).toHaveProperty("certificate");
  expect(await certify("admin", "b".repeat(64))).toMatchObject({ reason: "stale" });
});

it.each(["operator", "revoked", "unrecorded"])("the label is not enough for %s", async (person) => {
  expect(await certify(person, labelledKey)).toMatchObject({ reason: "forbidden" });
});
