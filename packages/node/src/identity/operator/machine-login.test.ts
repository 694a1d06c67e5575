import { fail, succeed } from "effect/Effect";
import { make as redact } from "effect/Redacted";
import { expect, it } from "vitest";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { operators } from "@aether/core/internal/identity/operator/state";
import { loginKeyLabels } from "../../cluster/enrollment/machine-login.ts";
import type { OpenProvider } from "../../cluster/provider/open.ts";
import { certifyMachineLogin, type MachineLoginDeps } from "./machine-login.ts";
import { carries, clusterLabels } from "@aether/cloud/internal/contract/labels";
import { reject } from "@aether/core/internal/kernel/command";

const labelledKey = "a".repeat(64);
const own = { id: "7", name: "home-n1", labels: loginKeyLabels(labelledKey) };
const other = { id: "8", name: "home-n2", labels: clusterLabels("home") };

function vendorWith(machines: readonly (typeof own)[]): OpenProvider {
  const compute = {
    list: () => succeed(machines.filter(({ labels }) => carries(labels, clusterLabels("home")))),
    get(id: string) {
      const machine = machines.find((each) => each.id === id);
      return machine === undefined ? fail({ _tag: "NotFound" }) : succeed(machine);
    },
  };
  const secrets = { clusterSecret: redact("the secret of this cluster") };
  return { provider: { compute }, secrets, close: async () => undefined } as unknown as OpenProvider;
}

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
  store: { world: { get, all: (table: unknown) => (table === cloudInstances ? [{ row: { id: other.id } }] : []) } },
  gateway: { barrier: async () => 1 },
  log: { warn: () => undefined },
} as unknown as MachineLoginDeps;
const certify = (person: string, key: string) => certifyMachineLogin(member, person, key, async () => vendorWith([own, other]));

it("an admin gets a certificate only for the key that the vendor shows", async () => {
  expect(await certify("admin", labelledKey)).toHaveProperty("certificate");
  expect(await certify("admin", "b".repeat(64))).toMatchObject({ reason: "stale" });
});

it.each(["operator", "revoked", "unrecorded"])("the label is not enough for %s", async (person) => {
  expect(await certify(person, labelledKey)).toMatchObject({ reason: "forbidden" });
});

it.each([
  ["runs", [other], false],
  ["runs without its labels", [{ ...other, labels: {} }], false],
  ["runs, and is new to this member", [{ ...other, id: "9" }], false],
  ["is off", [{ ...other, power: "off" }], true],
  ["is gone", [], true],
])("whether a member without a quorum trusts its rows while another member's machine %s", async (_title, others, trusts) => {
  const cutOff = { ...member, gateway: { barrier: async () => reject("no_leader", "cut off") } };
  const answer = await certifyMachineLogin(cutOff, "admin", labelledKey, async () => vendorWith([own, ...others]));
  expect(answer).toMatchObject(trusts ? { certificate: expect.any(String) } : { message: expect.stringContaining("home-n2") });
});
