/**
 * A cluster's whole life at each vendor: over real HTTP, with real daemons on machines that are made of nothing but their user data. Most of
 * each is waiting until a member counts as lost, so they live in pairs.
 */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { describe, it } from "vitest";
import type { Machines } from "@aether/cloud/internal/testing/machines";
import type { StatusView } from "../cluster/status.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { aws, azure, gcp, hetzner, type Vendor } from "../../testing/cloud-vendors.ts";
import type { Ended } from "../../testing/operator.ts";

/** Generous: a member is lost after a quarter of a minute, and all machines share this computer. */
const healMs = 90_000;

type VendorOf = (machines: Machines) => Vendor;

/** Google's default rules would admit the tunnels. */
function gcpWithOwnRules(machines: Machines): Vendor {
  const vendor = gcp(machines);
  vendor.fake.project.firewalls.length = 0;
  vendor.fake.project.openNodePorts();
  return vendor;
}

/** Two at a time: on two processors more would be waiting for a processor. */
const pairs: readonly Readonly<Record<string, VendorOf>>[] = [
  { hetzner, aws },
  { gcp: gcpWithOwnRules, azure },
];

describe.each(pairs)("a cluster in a cloud", (vendors) => {
  for (const [name, vendorOf] of Object.entries(vendors)) {
    it.concurrent(
      `at ${name} is made, grows, heals and leaves nothing behind`,
      { timeout: 240_000 },
      async ({ expect, onTestFinished }) => {
        const there = await CloudStage.open("prod", 3, vendorOf);
        onTestFinished(() => there.dispose());
        const { vendor } = there;
        const healing = readFileSync(there.operator.file, "utf8");
        // Made without it, the cluster heals only if its leader takes the changed file from the log.
        if (name === "hetzner") writeFileSync(there.operator.file, bare(healing));
        // GCP's cluster has the private network from the start, and AWS's turns it on. Their firewalls lack its port.
        if (name === "gcp") appendFileSync(there.operator.file, 'tags = ["aether"]\n\n[network]\nmode = "enforcing"\n');
        if (name === "aws") appendFileSync(there.operator.file, 'security_groups = ["sg-0a1b2c3d"]\n');
        const made = await there.bootstrap();
        expect(made.code, made.stderr).toBe(0);
        expect(made.stderr.includes("opened UDP port 7401")).toBe(name === "gcp");
        if (name === "aws") expect((await there.run("network", "count", "--yes")).stderr).toContain("opened UDP port 7401");
        expect(vendor.living()).toHaveLength(3);
        if (name === "hetzner") {
          writeFileSync(there.operator.file, healing);
          const applied = await there.json<{ readonly restarted: unknown }>(...apply, there.operator.file);
          expect(applied).toMatchObject({
            changes: expect.arrayContaining([expect.objectContaining(healingChanged)]),
            restarted: [],
          });
          await expect.poll(() => vendor.targets?.(), { timeout: healMs }).toBe(3);
          writeFileSync(there.operator.file, healing.replace("cx23", "cx31"));
          const doubted = await there.run("cluster", "apply", "--dry-run", there.operator.file);
          expect(doubted).toMatchObject({ code: 0, stderr: expect.stringContaining("cx31 is withdrawn): cx33 has 4 vCPU") });
          writeFileSync(there.operator.file, healing);
        }

        const grown = await (name === "aws" || name === "azure" ? elsewhere(there) : there.run(...grow));
        expect(grown.code, grown.stderr).toBe(0);
        expect(vendor.living()).toHaveLength(4);
        const before = await there.json<StatusView>("cluster", "status");
        for (const { machine } of before.members)
          expect(machine).toMatchObject({ provider: name, state: "enrolled", attempt: 1 });
        if (name === "hetzner") expect(before.members.map((one) => one.machine?.zone).join()).toBe("fsn1,fsn1,fsn1,nbg1");

        const victim = before.members.find((member) => member.name !== before.leader);
        const lost = victim?.machine?.id ?? "";
        // One that is off is stopped, seen stopped and deleted first; one that is gone must be missed twice.
        (name === "hetzner" ? vendor.vanish : vendor.crash)(lost);
        // The vendor is asked first: each look at the cluster is a process.
        await expect.poll(() => vendor.living().includes(lost), { timeout: healMs }).toBe(false);
        await expect.poll(() => vendor.living().length, { timeout: healMs }).toBe(4);
        await expect
          .poll(() => nodeOf(there, victim?.name ?? ""), { timeout: healMs, interval: 2_000 })
          .toEqual({ duty: "on-duty", answers: true, isAnother: true });
        expect(vendor.living()).toHaveLength(4);

        // This computer's record is of before: it learns where the new machine is.
        const verified = await there.bootstrap();
        expect(verified.code, verified.stderr).toBe(0);

        if (name === "hetzner") {
          const refused = await strangersOrphans(there);
          expect(refused).toMatchObject({ code: 4, stderr: expect.stringContaining("runs: n1 (") as string });
          expect(vendor.living()).toHaveLength(4);
        }

        const gone = await there.run("cluster", "destroy", "--yes", "--volumes");
        expect(gone.code, gone.stderr).toBe(0);
        expect(vendor.living()).toEqual([]);
        expect(vendor.targets?.() ?? 0).toBe(0);
        await there.room.settled();
        expect(there.room.machines.size).toBe(0);
        expect([...new Set(vendor.violations())]).toEqual([]);
      },
    );
  }
});

/** Without healing, load balancer and second zone. */
const bare = (file: string): string => file.replaceAll(/^(heal_after|load_balancer) = .*$/gm, "").replace(', "nbg1"', "");
const healingChanged = { key: "cloud.heal_after", now: "off", wanted: "10s" };
const apply = ["cluster", "apply", "--yes"];
const grow = ["cluster", "scale", "--nodes", "4"];

/** Another operator's computer: an access file that a member has signed, but no journal and no credentials for the vendor. */
async function elsewhere({ operator }: CloudStage<Vendor>): Promise<Ended> {
  const file = `${operator.folder}/oncall.pem`;
  const env = { AETHER_HOME: `${operator.folder}/another-home` };
  await operator.json("operator", "add", "oncall", "--file", file);
  await operator.begin(["context", "import", file], env).ended;
  return operator.begin(grow, env).ended;
}

/** A computer with the same account, to which this cluster is nobody's. */
function strangersOrphans({ operator, env }: CloudStage<Vendor>): Promise<Ended> {
  const words = ["cloud", "orphans", operator.file, "--delete", "--yes"];
  return operator.begin(words, { ...env, AETHER_HOME: `${operator.folder}/strangers-home` }).ended;
}

async function nodeOf(there: CloudStage<Vendor>, name: string) {
  const { members } = await there.json<StatusView>("cluster", "status");
  const node = members.find((member) => member.name === name);
  return { duty: node?.duty, answers: node?.answers, isAnother: (node?.machine?.attempt ?? 0) > 1 };
}
