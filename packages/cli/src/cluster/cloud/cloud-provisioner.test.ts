import { fail, succeed } from "effect/Effect";
import { make as redact } from "effect/Redacted";
import { expect, it } from "vitest";
import type { InstanceSpec } from "@aether/cloud/internal/contract/provider";
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { readUserData } from "@aether/node/internal/cluster/enrollment/testing/read-user-data";
import type { Identity } from "../provision/identity.ts";
import type { Bootstrap } from "../provision/steps.ts";
import { makeCloudProvisioner } from "./cloud-provisioner.ts";

it("begins another attempt where the vendor knows the first one, and keeps it for the next run", async () => {
  const settings = parseCloudSettings({ cloud: { provider: "hetzner", region: "fsn1", instance_type: "cx23" } });
  const provisioner = makeCloudProvisioner(settings ?? expect.unreachable());
  const machine = { attempt: 1, zone: "fsn1", size: "cx23", instance: null, dial: null };
  const journal = { identity: { clusterId: "ab".repeat(16), nodes: [{ name: "n1", machine }] } as unknown as Identity };
  const asked: string[] = [];
  const ensure = ({ key, userData }: InstanceSpec) => {
    asked.push(`${key.attempt} ${readUserData(userData).write_files.find(({ path }) => path.endsWith(".json"))?.path}`);
    return key.attempt === 1 ? fail({ _tag: "Conflict", kind: "stale" }) : succeed({ instance: { id: "7" }, created: false });
  };
  const b = {
    plan: { name: "prod", size: 1, settings: {} },
    shell: { env: { HCLOUD_TOKEN: "t".repeat(64) } },
    secret: redact("the secret of this test's cluster"),
    steps: {
      journal,
      inform: () => undefined,
      write: async (change: (j: object) => object) => Object.assign(journal, change(journal)),
    },
    provider: { compute: { ensure, list: () => succeed([{ id: "7" }]) } },
  } as unknown as Bootstrap;
  await provisioner.provision(b, journal.identity);
  await provisioner.provision(b, journal.identity);
  expect(asked).toEqual(["1 /etc/aether/join.json", "2 /etc/aether/join.json", "2 /etc/aether/join.json"]);
  expect(await provisioner.chooseNodes(b)).toMatchObject([{ machine: { attempt: 1 } }]);
});
