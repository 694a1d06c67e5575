/** A value of a project's `.env` changes, fails and goes back as a setting in a spec does. */
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { secretGrants } from "@aether/core/internal/registry";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { secretBackup } from "@aether/core/internal/workloads/secret/backup";
import { secretController } from "@aether/core/internal/workloads/secret/decide";
import { sealedAt, secrets } from "@aether/core/internal/workloads/secret/state";
import { SecretForgotten, SecretRemoved } from "@aether/core/internal/workloads/secret/events";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { describe, expect, it } from "vitest";
import { siteAtLevel, type Site } from "./testing/site.ts";

const path = "shop/LOG_LEVEL";
const service = (name: string, more = "", value = `\${secrets:${path}}`) =>
  `[[services]]\nname = "${name}"\ncommand = ["shop"]\ncpu = 0.1\nenvironment = { LOG_LEVEL = "${value}" }\n${more}\n`;

/** A value is one letter. */
async function open(blueprint: string) {
  const site = siteAtLevel(9);
  const pass = async () => {
    for (let seconds = 0; seconds < 30; seconds += 5) {
      await site.pass(5_000);
      // A node loads the secrets of an instance before it stops the one that this replaces.
      for (const { id, row } of Array.from(site.world.all(successors)))
        site.receipt(row.node, "ReportSuccessor", id, { index: row.chosen.index, fault: null });
    }
    const wakeup = { changed: new Set<string>(), due: site.world.due(site.clock.now()), sweep: true };
    for (const command of secretController(secretGrants).reconcile(site.world, wakeup, site.clock.now()))
      site.try(command, memberOf("n1"));
    await site.pass();
  };
  /** As `aether deploy compose.yaml` does. */
  const request = (letter: string, text = blueprint, more = {}) => {
    const offer = site.try({ type: "OfferSecret", id: path, sealed: sealedSample(letter), dryRun: false, forRelease: true });
    const isChanged = offer.ok && (offer.answer as { outcome: string }).outcome === "changed";
    return site.try(site.command(text, { projectSecrets: [path], changedSecrets: isChanged ? [path] : [], ...more }));
  };
  const deploy = (letter: string, text = blueprint) => (request(letter, text), pass());
  const revert = (id: string, fields = {}) => site.try({ type: "RevertService", id, ...fields });
  const value = () => sealedAt(site.world, path)?.data[0];
  const stateOf = (id: string) => site.world.get(deployments, id)?.row.state;
  /** Each start of an instance gives another text. */
  const runs = () => [...site.world.all(placements)].flatMap(({ id, row }) => (row.ended === null ? `${id} ${row.run}` : []));
  await deploy("A");
  return { site, pass, request, deploy, revert, value, stateOf, runs };
}

describe.each([
  ["side by side", ""],
  ["in place", "in_place = true"],
])("a service that is released %s", (_how, keys) => {
  it("gets a release for a changed value, which the plan names, and none for the same value", async () => {
    const { request, pass, value, stateOf, runs } = await open(service("web", keys));
    const before = runs();
    expect(request("A")).toMatchObject({ answer: { services: [{ action: "none" }] } });
    expect(request("B")).toMatchObject({ answer: { services: [{ action: "release", changes: ["LOG_LEVEL"] }] } });
    await pass();
    expect([value(), stateOf("web.2")]).toEqual(["B", "completed"]);
    expect(runs()).not.toEqual(before);
  });

  it("has the earlier value again when the release is taken back, and the next deployment tries the new one again", async () => {
    const { site, request, pass, deploy, value } = await open(service("web", keys));
    request("B");
    await site.pass(100);
    site.must("RollBackDeployment", "web.2", {});
    await pass();
    expect(value()).toBe("A");
    await deploy("B");
    expect(value()).toBe("B");
  });

  it("gets the value of the release that a rollback returns to", async () => {
    const { deploy, revert, pass, value, runs } = await open(service("web", keys));
    await deploy("B");
    await deploy("C");
    const before = runs();
    expect(revert("web", { to: 1 })).toMatchObject({
      answer: { notes: ["shop/web returns to release 1, as release 4", `the secret ${path} gets its earlier value again`] },
    });
    await pass();
    expect(value()).toBe("A");
    expect(runs()).not.toEqual(before);
    await deploy("C");
    expect(value()).toBe("C");
  });
});

it("a refused deployment changes no value, and one that replaces another keeps the value that it finds staged", async () => {
  const { request, pass, value } = await open(service("web"));
  request("B");
  expect(request("C")).toMatchObject({ ok: false });
  expect(value()).toBe("B");
  request("B", service("web") + service("more", "", "plain"), { replace: true });
  await pass();
  expect(value()).toBe("B");
});

it("a value of two services goes back only with both", async () => {
  const { deploy, revert, pass, value } = await open(service("web") + service("worker"));
  await deploy("B");
  expect(revert("web")).toMatchObject({
    answer: { notes: [expect.any(String), expect.stringContaining("a service that is not rolled back")] },
  });
  await pass();
  expect(value()).toBe("B");
  await deploy("C");
  for (const id of ["web", "worker"]) revert(id, { together: ["web", "worker"] });
  await pass();
  expect(value()).toBe("B");
});

it("a rollback never brings back a value that was replaced by hand", async () => {
  const { site, deploy, revert, pass, value } = await open(service("web"));
  await deploy("B");
  site.must("SetSecret", path, { sealed: sealedSample("H") });
  await pass();
  expect(revert("web")).toMatchObject({
    answer: { notes: [expect.any(String), expect.stringContaining("changed apart from a release")] },
  });
  expect(value()).toBe("H");
});

describe.each(["the same", "a new"])("after a restore into %s cluster", (cluster) => {
  async function restoreAfter(change: (site: Site) => void) {
    const opened = await open(service("web"));
    const { site, deploy, pass, value } = opened;
    const row = () => site.world.get(secrets, path)?.row;
    change(site);
    await pass();
    const wanted = secretBackup.wanted(row()!);
    const backedUp = value();
    site.must("SetSecret", path, { sealed: sealedSample("A") });
    await deploy("A");
    await deploy("B");
    if (cluster === "a new") site.apply([SecretRemoved.of(path, {}), SecretForgotten.of(path, {})]);
    site.apply(secretBackup.restore(path, row(), wanted, site.world) as readonly DomainEvent[]);
    await pass();
    expect(value()).toBe(backedUp);
    return opened;
  }

  it.each(["B", "C"])("the next deployment brings the project's value %s", async (letter) => {
    const { deploy, value } = await restoreAfter(() => undefined);
    await deploy(letter);
    expect(value()).toBe(letter);
  });

  it("a value that was set by hand stays", async () => {
    const { deploy, value } = await restoreAfter((site) => site.must("SetSecret", path, { sealed: sealedSample("H") }));
    await deploy("C");
    expect(value()).toBe("H");
  });
});

it("a value stays while a rollback can return to it, and is removed after that", async () => {
  const { site, pass, value } = await open(service("web"));
  const release = async (number: number) => {
    site.try(site.command(service("web", "", `plain ${number}`)));
    await pass();
  };
  await release(2);
  expect(value()).toBe("A");
  for (let number = 3; number <= 23; number++) await release(number);
  expect(value()).toBeUndefined();
});
