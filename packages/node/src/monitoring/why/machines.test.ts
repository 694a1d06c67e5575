/** `aether why` when a machine falls silent, is deleted or is replaced. */
import { AgentRevoked } from "@aether/core/internal/cluster/agent/events";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { PublicAddressObserved } from "@aether/core/internal/cluster/public-address/events";
import type { RecordedEntry } from "@aether/core/internal/kernel/event";
import { AlertRaised } from "@aether/core/internal/monitoring/alert/events";
import type { Why } from "@aether/core/internal/monitoring/why/shapes";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { describe, expect, it } from "vitest";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { CloudSite, withDatabase } from "../../storage/migration/testing/cloud-site.ts";
import { answerWhy } from "./answer-why.ts";
import { logSourceOf, recordEntry, WhySite } from "./testing/why-site.ts";

const textsOf = (links: Why["chain"]): readonly string[] => links.map(({ text }) => text);

async function openCloud() {
  const site = await CloudSite.open();
  const log = new Map<number, RecordedEntry>();
  const apply = site.apply.bind(site);
  site.apply = (events) => {
    recordEntry(log, site, events, operator);
    apply(events);
  };
  async function ask(thing: string): Promise<Why> {
    const question = { thing, caller: operator, now: site.clock.now(), trafficOf: () => undefined };
    const answer = await answerWhy(logSourceOf(site.world, log), question);
    return "rejected" in answer ? expect.unreachable(answer.message) : answer;
  }
  return { site, ask };
}

describe("an instance that waits for its cloud disk", () => {
  async function afterDeletion() {
    const { site, ask } = await openCloud();
    await withDatabase({}, {}, site);
    site.add("near", "zone-a");
    const disk = site.diskOf().id;
    site.box("near").reports = { phase: "starting", message: `it waits for the cloud disk ${disk}`, cause: "cloud-disk" };
    await site.contact("a1", "lost");
    site.recordDeletion("a1");
    await site.pass(10_000);
    return { site, ask, disk };
  }

  it("is traced to the deleted machine from which the disk comes, and needs nobody", async () => {
    const { ask, disk } = await afterDeletion();
    const why = await ask("db");
    expect(textsOf(why.chain).slice(2)).toEqual([
      `the cloud disk ${disk} is moving from a1 to near`,
      "node a1 is lost",
      "the machine of a1 was deleted at aws",
    ]);
    expect(why).toMatchObject({ cause: "fault", undo: null, next: expect.stringMatching(/^nothing: /) });
  });

  it("is not traced to a move that has ended", async () => {
    const { site, ask, disk } = await afterDeletion();
    await site.work();
    expect(textsOf((await ask("db")).chain).slice(2)).toEqual([`the cloud disk ${disk} is on its way to near`]);
  });

  it("is not said to need nobody if its node cannot mount the disk", async () => {
    const { site, ask, disk } = await afterDeletion();
    await site.work();
    const { round } = site.diskOf().row.attachment!;
    site.receipt("near", "ReportCloudDisk", disk, { round, state: "waiting", fault: "bad superblock" });
    const { chain, next } = await ask("db");
    expect([chain.at(-1)?.text, next]).toEqual([
      `near cannot mount the cloud disk ${disk}: bad superblock`,
      "aether node logs near",
    ]);
  });
});

describe("a new address of an entrance", () => {
  async function changeAddress(between: (site: CloudSite) => Promise<void> | void) {
    const { site, ask } = await openCloud();
    const observe = (address: string): void =>
      site.apply([PublicAddressObserved.of("a1", { instance: site.world.get(cloudInstances, "a1")!.row.id!, address })]);
    observe("203.0.113.6");
    await between(site);
    observe("203.0.113.7");
    const next = { when: "for all addresses", command: "aether ingress list" };
    const alert = { severity: "warning", summary: "", next, needsPerson: false, action: null, silenced: false } as const;
    site.apply([AlertRaised.of("entrance-address-changed:a1", { ...alert, noun: "entrance" })]);
    return { site, ask, alert, why: await ask("entrance-address-changed:a1") };
  }

  async function replace(site: CloudSite): Promise<void> {
    await site.deleteMachine("a1");
    site.must("ReplaceInstance", "a1", { attempt: 1 });
    site.add("a1", "zone-a");
  }

  it("is traced to whoever has replaced the node", async () => {
    const { why } = await changeAddress(replace);
    expect(textsOf(why.chain).slice(1)).toEqual(["node a1 got a new machine", "ops"]);
    expect(why).toMatchObject({ cause: "change", next: "for all addresses: aether ingress list" });
  });

  it("is traced to a new machine that nobody has ordered", async () => {
    const { why } = await changeAddress(async (site) => {
      await site.deleteMachine("a1");
      site.giveMachine("a1", "zone-a");
    });
    expect(textsOf(why.chain).slice(1)).toEqual(["node a1 got a new machine, in place of one that was gone"]);
  });

  it("is traced to the vendor if the machine is the same", async () => {
    const { why } = await changeAddress(() => undefined);
    expect(textsOf(why.chain).slice(1)).toEqual(["the vendor gave the machine of a1 another address"]);
  });

  it.each(["its machine is being replaced", "its member has another machine"])(
    "comes with a replacement that is not listed as a revocation (%s)",
    async (reason) => {
      const { site, ask, alert } = await changeAddress(replace);
      site.apply([AgentRevoked.of("a1", { reason })]);
      // Only an answer without a proven cause has coincidences.
      site.apply([AlertRaised.of("cpu:a1", { ...alert, noun: "agent" })]);
      const { chain, coincidences } = await ask("cpu:a1");
      expect(textsOf(coincidences)).toContain("node a1 got a new machine, by ops");
      expect(textsOf([...chain, ...coincidences]).join()).not.toContain("revoked");
    },
  );
});

describe("an application whose node has just fallen silent", () => {
  const on = (node: string): string => `constraints = { nodes = ["${node}"] }\n`;
  const inner = (name: string): string =>
    `[[services]]\nname = "${name}"\ncommand = ["run"]\ncpu = 0.1\nports = [{ name = "tcp", protocol = "tcp" }]\n${on("a2")}`;

  async function askWithWebOn(node: string): Promise<Why> {
    const site = new WhySite();
    await site.deploy(inner("cache") + inner("db") + serviceText(1, `uses = ["db"]\n${on(node)}`));
    await site.pass(120_000);
    await site.contact("a2", "suspected");
    return site.ask("shop");
  }

  it("begins with the service of the visitors, names the others, and calls none ready", async () => {
    const { chain, others } = await askWithWebOn("a2");
    expect(textsOf(chain)).toEqual(["nothing is heard of shop/web on a2", expect.stringContaining("node a2 does not answer")]);
    expect(textsOf(others)).toEqual(["nothing is heard of shop/cache on a2", "nothing is heard of shop/db on a2"]);
  });

  it("leads from the service of the visitors on another node to the database", async () => {
    const { chain, others } = await askWithWebOn("a1");
    expect(textsOf(chain).slice(0, 2)).toEqual([
      "shop/web is ready, but it uses shop/db, whose state is unknown",
      "nothing is heard of shop/db on a2",
    ]);
    expect(textsOf(others)).toEqual(["nothing is heard of shop/cache on a2"]);
  });
});
