/** Which user id the cluster gives each process. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { levelFor } from "@aether/core/internal/kernel/features";
import { ownUserIds } from "@aether/core/internal/workloads/placement/assignment";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { renderAssignment } from "@aether/core/internal/workloads/placement/view";
import { describe, expect, it } from "vitest";
import { siteAtLevel, type Site } from "../../delivery/deployments/testing/site.ts";

const level = levelFor("processUsers");
const service = (name: string, release = 1, more = ""): string =>
  `[[services]]\nname = "${name}"\ncommand = ["serve", "${release}"]\ncpu = 0.1\n${more}\n`;
const mount = 'volumes = [{ name = "uploads", path = "uploads" }]';
const uploads = '[[volumes]]\nname = "uploads"\nsize = "1GiB"\n';
const data = { name: "data", path: "data", sizeBytes: 2 ** 20, driver: "folder" } as const;
const reads = { volumes: [{ ...data, from: "db.0", readOnly: true }] } as const;

async function deploy(site: Site, name: string, ...parts: readonly string[]): Promise<void> {
  await site.deploy(parts.join(""), undefined, { id: name });
  await site.pass(120_000);
}

/** The distinct ids that nodes are told for the live instances of an application or a workload. */
function idsOf(site: Site, name: string): readonly (number | undefined)[] {
  const live = [...site.world.all(placements)].flatMap(({ row }) => renderAssignment(site.world, row) ?? []);
  return [
    ...new Set(live.filter(({ origin, workload }) => (origin?.application ?? workload) === name).map(({ userId }) => userId)),
  ];
}

function upgrade(site: Site): void {
  site.apply([FeatureLevelRaised.of("home", { from: level - 1, level })]);
  for (const node of ["a1", "a2"]) site.reportAgent(node, { level });
}

const oneId = [expect.toSatisfy((id: number) => ownUserIds.from <= id && id <= ownUserIds.to)];

it("each application has one user, and so has each workload outside an application", async () => {
  const site = siteAtLevel(level);
  await deploy(site, "shop", service("web"), service("api"));
  await deploy(site, "blog", service("pages"));
  await site.run("tool", { replicas: 2 });
  const ids = ["shop", "blog", "tool"].map((name) => idsOf(site, name));
  expect(ids).toEqual([oneId, oneId, oneId]);
  expect(new Set(ids.flat()).size).toBe(3);
});

it("the user outlasts releases and a rename, and the next holder of the name gets another", async () => {
  const site = siteAtLevel(level);
  await deploy(site, "shop", service("web"));
  const first = idsOf(site, "shop");
  await site.order("RenameApplication", "shop", { to: "store" });
  await deploy(site, "shop", service("front"));
  await deploy(site, "store", service("web"), service("api"));
  expect(idsOf(site, "store")).toEqual(first);
  for (const release of [2, 3, 4]) await deploy(site, "store", service("web", release), service("api", release));
  expect([first, idsOf(site, "store"), idsOf(site, "shop")]).toEqual([oneId, first, oneId]);
  expect(idsOf(site, "shop")).not.toEqual(first);
});

it.each(["shop", "blog"])("%s does not get the user of the removed shop with its service's id", async (name) => {
  const site = siteAtLevel(level);
  await deploy(site, "shop", service("web"));
  const first = idsOf(site, "shop");
  await site.order("RemoveService", "web");
  await site.pass(120_000);
  await deploy(site, name, service("web"));
  expect(idsOf(site, name)).toEqual(oneId);
  expect(idsOf(site, name)).not.toEqual(first);
});

it("a reader has the user of its volume's writer, and not any longer when it stops reading", async () => {
  const site = siteAtLevel(level);
  await site.run("db", {}, { volumes: [data] });
  await site.run("dump", {}, reads);
  expect([idsOf(site, "db"), idsOf(site, "dump")]).toEqual([oneId, idsOf(site, "db")]);
  await site.run("dump");
  await site.pass(120_000);
  expect(idsOf(site, "dump")).toEqual(oneId);
  expect(idsOf(site, "dump")).not.toEqual(idsOf(site, "db"));
});

it.each([{ user: "www-data" }, { volumes: [{ ...data, owner: "nobody" }] }])("a process with %j gets none", async (template) => {
  const site = siteAtLevel(level);
  await site.run("tool", {}, template);
  expect(idsOf(site, "tool")).toEqual([undefined]);
});

describe("after an upgrade", () => {
  it("a process gets its user with its next placement", async () => {
    const site = siteAtLevel(level - 1);
    await site.run("db", {}, { volumes: [data] });
    upgrade(site);
    await site.pass(120_000);
    expect(idsOf(site, "db")).toEqual([undefined]);
    await site.run("db", {}, { volumes: [data], environment: { CHANGED: "yes" } });
    await site.pass(120_000);
    expect(idsOf(site, "db")).toEqual(oneId);
  });

  it("services that share a volume keep their user until they have been stopped together", async () => {
    const site = siteAtLevel(level - 1);
    await deploy(site, "shop", uploads, service("web", 1, mount), service("api", 1, mount));
    upgrade(site);
    await deploy(site, "shop", uploads, service("web", 2, mount), service("api", 1, mount));
    expect(idsOf(site, "shop")).toEqual([undefined]);
    for (const type of ["StopApplication", "StartApplication"]) {
      await site.order(type, "shop");
      await site.pass(120_000);
    }
    expect(idsOf(site, "shop")).toEqual(oneId);
  });

  it("a writer keeps its user while a reader runs with it", async () => {
    const site = siteAtLevel(level - 1);
    await site.run("db", {}, { volumes: [data] });
    await site.run("dump", {}, reads);
    upgrade(site);
    await site.run("db", {}, { volumes: [data], environment: { CHANGED: "yes" } });
    await site.pass(120_000);
    expect([...site.world.by(placements, "workload", "db")]).toHaveLength(2);
    expect(idsOf(site, "db")).toEqual([undefined]);
  });
});
