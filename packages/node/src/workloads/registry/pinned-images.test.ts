import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pinnedImage } from "@aether/core/internal/workloads/pinned-image/pinned-image";
import { pinnedImages } from "@aether/core/internal/workloads/pinned-image/state";
import { describe, expect, it, onTestFinished } from "vitest";
import { Runner } from "../../cluster/runner/runner.ts";
import { makeLog } from "../../base/process/log.ts";
import { servingSite, serviceText } from "../../delivery/deployments/testing/site.ts";
import {
  buildExampleImage,
  hasRegistry,
  pushArchive,
  registryLogin,
  startRegistry,
  withPassword,
  type ImageRegistry,
} from "../../testing/image-registry.ts";
import { Market } from "../scheduler/testing/market.ts";
import { pinnedImageController } from "./pinned-images.ts";
import { hasImage } from "./resolve.ts";

const hourMs = 3_600_000;
const digest = (digit: string): string => `sha256:${digit.repeat(64)}`;
const reference = (digit: string, host = "registry.example"): string => `${host}/web@${digest(digit)}`;
const container = (digit: string, host?: string) =>
  ({ kind: "container", image: { reference: reference(digit, host) } }) as const;
const nightly = { type: "job", schedule: { cron: "0 3 * * *", timeZone: "UTC" } } as const;

/** Starts the controller on the market's leader. The registry has every image that `answers` do not name. */
function lead(m: Market) {
  const registry = { answers: new Map<string, boolean | Error>(), asked: new Array<string>() };
  const ask = async (image: string): Promise<boolean> => {
    registry.asked.push(image);
    const answer = registry.answers.get(image) ?? true;
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const { store, clock } = m;
  const log = makeLog(
    (line) => m.logged.push(line),
    () => new Date(0),
  );
  const runner = new Runner([pinnedImageController({ hasImage: ask, now: () => clock.now() })], {
    node: "n1",
    store,
    timers: clock,
    clock,
    log,
  });
  onTestFinished(() => runner.stop());
  return registry;
}

const keptOn = (m: Market): readonly unknown[] =>
  [...m.world.all(pinnedImages)].flatMap(({ row }) => pinnedImage.view?.render(row, 9, m.world) ?? []);
const alertsOf = (m: Market) =>
  [...m.world.all(pinnedImages)].flatMap(({ id, row }) => pinnedImage.conditions?.[0]?.check(row, id, m.world, 0) ?? []);

describe("nodes are told to keep", () => {
  it("the image of a scheduled job, until the job is removed", async () => {
    const m = new Market("a1");
    lead(m);
    await m.run("report", nightly, container("1"));
    await m.run("web", {}, container("2"));
    await m.pass(20_000);
    expect(keptOn(m)).toEqual([{ digest: digest("1") }]);
    await m.order("RemoveWorkload", "report");
    await m.pass(20_000);
    expect(m.world.count(pinnedImages)).toBe(0);
  });

  it("the images of a service's stable and previous release, and no older one", async () => {
    const blueprint = (release: number): string =>
      serviceText(release, 'deployment.strategy = "immediate"').replace(
        /^command = .*$/m,
        `image = "${reference(String(release))}"`,
      );
    const site = await servingSite(blueprint(1));
    lead(site);
    for (const release of [2, 3]) {
      await site.deploy(blueprint(release));
      await site.pass(200_000);
    }
    expect(new Set(keptOn(site))).toEqual(new Set([{ digest: digest("2") }, { digest: digest("3") }]));
  });
});

describe("the leader asks registries", () => {
  it("once a day, and raises an alert for a digest that is gone, until it is back", async () => {
    const m = new Market("a1");
    const registry = lead(m);
    await m.run("web", {}, container("1"));
    await m.pass(24 * hourMs);
    expect([registry.asked, alertsOf(m)]).toEqual([[reference("1")], []]);
    registry.answers.set(reference("1"), false);
    await m.pass(2 * hourMs);
    const summary = `web can start only on nodes that have its image: the registry has dropped ${reference("1")}`;
    expect(alertsOf(m)).toMatchObject([{ summary, next: { command: "aether run FILE" } }]);
    registry.answers.set(reference("1"), new Error("the registry answered 503"));
    await m.pass(2 * hourMs);
    expect(alertsOf(m)).toHaveLength(1);
    registry.answers.clear();
    await m.pass(2 * hourMs);
    expect(alertsOf(m)).toEqual([]);
  });

  it("and the alert ends when the workload names another image", async () => {
    const m = new Market("a1");
    lead(m).answers.set(reference("1"), false);
    await m.run("web", {}, container("1"));
    await m.pass(2 * hourMs);
    expect(alertsOf(m)).toHaveLength(1);
    await m.run("web", {}, container("2"));
    await m.pass(20_000);
    expect(alertsOf(m)).toEqual([]);
  });

  it("but none that only a tenant has chosen", async () => {
    const m = new Market("a1");
    const registry = lead(m);
    m.must("SetTenant", "shop", { tenant: { quota: {}, vlan: null } });
    await m.run("own", { tenant: "shop" }, container("1", "intranet.example"));
    await m.run("public", { tenant: "shop" }, container("2", "quay.io"));
    await m.pass(2 * hourMs);
    expect(registry.asked).toEqual([reference("2", "quay.io")]);
  });

  it("by HEAD, with the cluster's login, and takes only 404 for a dropped image", async () => {
    const statuses: Record<string, number> = { [digest("1")]: 200, [digest("2")]: 404, [digest("3")]: 429 };
    const methods = new Set<string | undefined>();
    const server = createServer(({ method, url = "", headers }, response) => {
      methods.add(method);
      const isLoggedIn = headers.authorization === `Basic ${btoa("reader:word")}`;
      const status = isLoggedIn ? (statuses[url.replace("/v2/web/manifests/", "")] ?? 400) : 401;
      response.writeHead(status, { "www-authenticate": 'Basic realm="test"' }).end();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const secrets = { forAgent: async () => [{ value: btoa("reader:word") }] };
    const ask = (digit: string) => hasImage(secrets, reference(digit, host), undefined);
    expect([await ask("1"), await ask("2")]).toEqual([true, false]);
    await expect(ask("3")).rejects.toThrow("429");
    expect([...methods]).toEqual(["HEAD"]);
  });
});

describe.skipIf(!hasRegistry())("docker-registry", () => {
  it("tells that a manifest was deleted, with and without a login", { timeout: 120_000 }, async () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-registry-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const open = await startRegistry(folder);
    onTestFinished(() => open.close());
    const guarded = await startRegistry(folder, withPassword(folder));
    onTestFinished(() => guarded.close());
    buildExampleImage(join(folder, "image.tar"));
    const { latest } = await pushArchive(open, "web", join(folder, "image.tar"));
    const ask = ({ host }: ImageRegistry, login = registryLogin): Promise<boolean> => {
      const secrets = { forAgent: async () => [{ value: Buffer.from(login).toString("base64") }] };
      return hasImage(secrets, `${host}/web@${latest}`, undefined);
    };
    expect([await ask(open), await ask(guarded)]).toEqual([true, true]);

    const deletion = await fetch(`http://${open.host}/v2/web/manifests/${latest}`, { method: "DELETE" });
    expect(deletion.status).toBe(202);
    expect([await ask(open), await ask(guarded)]).toEqual([false, false]);
    await expect(ask(guarded, "reader:wrong")).rejects.toThrow("is refused");
  });
});
