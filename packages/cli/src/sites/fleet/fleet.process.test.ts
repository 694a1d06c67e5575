/** A hub of three members, and a site of one that reaches it only through a proxy. Only the proxy knows the name `hub.test`. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { join } from "node:path";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import type { SiteListed } from "@aether/core/internal/sites/fleet/routes";
import { makeSiteKey, SimulatedSite } from "@aether/node/internal/sites/fleet/testing/simulated-site";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { readContexts } from "../../base/context/contexts.ts";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { Tab } from "../../monitoring/dashboard-page/testing/tab.ts";
import { Operator } from "../../testing/operator.ts";

const clusterFile = (size: number, more = "") =>
  `[cluster]\nname = "{name}"\nsize = ${size}\n[cloud]\nprovider = "local"\n${more}`;
const hub = new Operator("central", clusterFile(3));
const shop = new Operator("shop-1", clusterFile(1, "[local]\nmember_agents = true\n"));
const kiosk = new SimulatedSite("kiosk-9");
const patiently = { timeout: 90_000, interval: 1_000 };
const path = (name: string): string => join(shop.folder, name);
let endpoints: readonly string[] = [];
let addresses: readonly string[] = [];

let tunnels = 0;
const proxy = createServer().on("connect", ({ url = "" }, client) => {
  client.on("error", () => client.destroy());
  if (!addresses.includes(url)) return void client.end("HTTP/1.1 403 Forbidden\r\n\r\n");
  const server = connect(Number(url.split(":")[1]), "127.0.0.1", () => {
    tunnels++;
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    client.pipe(server).pipe(client);
  });
  server.on("error", () => client.end("HTTP/1.1 502 Bad Gateway\r\n\r\n"));
});

const typedBy =
  (operator: Operator) =>
  async (line: string, code = 0): Promise<string> => {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  };
const atHub = typedBy(hub);
const atShop = typedBy(shop);
const listed = async (...more: string[]) =>
  (await hub.json<{ sites: SiteListed[] }>("site", "list", "shop-1", ...more).catch(() => null))?.sites[0];

async function signed(version: number, body: string): Promise<string> {
  const file = path(`profile-${version}.toml`);
  writeFileSync(file, `name = "boxes"\r\nversion = ${version}\r\n${body}\r\n`);
  await atShop(`site profile sign ${file} --key ${path("key")}`);
  return file;
}

beforeAll(async () => {
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  shop.env["HTTPS_PROXY"] = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  await atHub(`cluster bootstrap ${hub.file}`);
  await atShop(`cluster bootstrap ${shop.file}`);
  await atHub(`context export --file ${path("central.pem")}`);
  await atShop(`context import ${path("central.pem")}`);
  await atShop("context use shop-1");
  endpoints = (await readContexts(hub.home)).contexts[0]!.endpoints;
  addresses = endpoints.map((endpoint) => agentAddressOf(endpoint).replace("127.0.0.1", "hub.test"));
}, 400_000);

afterAll(async () => {
  proxy.close();
  await Promise.all([hub.dispose(), shop.dispose()]);
}, 120_000);

describe("a site and its hub", { timeout: 300_000 }, () => {
  it("are connected through the proxy, and the site sends nothing to a server of another CA", async () => {
    const flags = addresses.map((address) => `--address ${address}`).join(" ");
    expect(await atShop(`site connect central ${flags}`)).toContain("shop-1 reports to central");
    expect(await atHub("site list")).toMatch(/^shop-1 +healthy +reporting +\d+s .*\d\.\d\.\d/m);
    expect(tunnels).toBeGreaterThan(0);
    const ownCa = (await readContexts(shop.home)).contexts.find(({ name }) => name === "shop-1")!.ca;
    expect(await atShop(`site connect --ca ${ownCa} --address ${addresses[0]}`, 5)).toContain("is no member of the hub");
    expect(await atShop("site show")).toContain("failing since");
    await atShop(`site connect central ${flags}`);
  });

  it("a profile is signed, compared and adopted, gates a tenant, and shows at the hub", async () => {
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", path("key")]);
    writeFileSync(path("signers"), `ada ${readFileSync(path("key.pub"), "utf8")}`);
    await atShop(`cluster signer set ${path("signers")}`);
    const lacking = await signed(1, 'topology.runtimes = ["firecracker"]');
    expect(await atShop(`site profile adopt ${lacking} --yes`, 4)).toMatch(
      /lacks what profile boxes needs: n1 lacks firecracker/,
    );
    const file = await signed(2, 'topology.min_nodes = 2\nstorage.drivers = ["folder"]\noperations.restart = "operator"');
    expect(await atShop(`validate ${file}`)).toContain("no faults in 1 file: 1 profile");
    expect(await atShop(`site profile adopt ${file}`, 4)).toMatch(/\+ operations.restart = "operator"[^]*1 of 2 nodes[^]*--yes/);
    expect(await atShop(`site profile adopt ${file} --yes`)).toContain("shop-1 has adopted version 2 of boxes");
    await expect.poll(() => listed(), patiently).toMatchObject({ summary: { profile: { version: 2, deviations: 1 } } });
    expect(await atShop(`site profile adopt ${await signed(1, "")} --yes`, 4)).toContain("takes only a higher one");
    appendFileSync(file, "boot.attempts = 1\n");
    expect(await atShop(`site profile adopt ${file} --yes`, 4)).toContain("ada signed something else");

    await atShop("tenant set till --kinds process");
    await atShop(`operator add clerk --tenant till --file ${path("clerk.pem")}`);
    await atShop(`context import ${path("clerk.pem")} --name clerk`);
    writeFileSync(path("web.toml"), 'command = ["sleep", "600"]\n');
    await atShop(`run ${path("web.toml")} --detach`);
    expect(await atShop("site gate list")).toMatch(/^restart +operator/m);
    expect(await atShop("workload restart web", 4)).toContain("error: gate operator: only the site's operators may start");
    await atShop("context use shop-1");
    await expect.poll(() => atShop("events -o json"), patiently).toMatch(/gate operator: RestartWorkload.*operator:clerk@till/);
    expect(await atShop("events --for site-profile/current")).toMatch(/operator:\S+ +SiteProfileAdopted/);
  });

  it("summaries travel on a stick, and a bad file keeps no other out", async () => {
    expect(await atShop(`site export --file ${path("stick/own.json")}`, 2)).toContain("there is no folder");
    const key = /with key (\w{32});/.exec(await atShop(`site export --file ${path("own.json")}`))?.[1];
    expect(await atShop(`site add ${path("own.json")}`, 2)).toContain("shop-1 is this cluster itself");
    const operations = [
      { id: "0a1b2c3d", kind: "bond-flip", title: "bond0 to balance-rr", state: "unapproved", done: 0, total: 2 },
    ];
    kiosk.change({
      health: "critical",
      phase: "degraded",
      reasons: [{ severity: "critical", text: "<b>b</b> is lost\u001B[2J" }],
      operations,
    });
    writeFileSync(path("kiosk.json"), `\uFEFF${JSON.stringify(kiosk.seal(null))}\r\n`);
    writeFileSync(path("forged.json"), JSON.stringify(kiosk.copy({ keys: [makeSiteKey()] }).seal(null)));
    expect(await atHub(`site import ${path("kiosk.json")}`, 3)).toContain("aether site add FILE");
    expect(await atHub(`site add ${path("kiosk.json")}`)).toMatch(/central has added kiosk-9, whose key is \w{32}/);
    expect(await atHub("site list")).toMatch(/; -o wide adds .*PROFILE/);
    expect(await atHub(`site import ${path("forged.json")} ${path("kiosk.json")} ${path("own.json")}`, 4)).toMatch(
      new RegExp(`has not signed this\\n.*this or a newer summary of kiosk-9\\n.*shop-1(, whose key is ${key})?\\n`),
    );
    const shown = await atHub("site show kiosk-9");
    expect(shown).toContain("is lost\\u001b[2J");
    expect(shown).toContain("aether --context kiosk-9 operation show 0a1b2c3d");
    await expect.poll(() => listed(), patiently).toMatchObject({ contact: "reporting" });
  });

  it.skipIf(chromiumPath === undefined)(
    "the dashboard lists the worst first, and offers commands in place of buttons",
    async () => {
      const browser = (await openBrowser())!;
      onTestFinished(() => browser.close());
      const tab = await Tab.open(browser, (await hub.run("dashboard", "--print")).stdout.trim());
      await tab.link("Sites").click();
      await tab.sees(/kiosk-9.*critical.*by file.*bond-flip unapproved.*<b>b<\/b> is lost.*shop-1.*boxes 2, 1 deviation/);
      kiosk.change({ reasons: [{ severity: "critical", text: "node b is lost" }] });
      writeFileSync(path("kiosk.json"), JSON.stringify(kiosk.seal(null)));
      await atHub(`site import ${path("kiosk.json")}`);
      await tab.sees("node b is lost");
      await tab.picture("sites", 330);
      expect(await tab.barriers()).toEqual([]);
      await tab.page.setViewportSize({ width: 390, height: 800 });
      await tab.link("kiosk-9").click();
      await tab.sees("aether --context kiosk-9 operation show 0a1b2c3d", tab.region("With your own access to the site"));
      expect(await tab.page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(390);
      expect(tab.faults).toEqual([]);
    },
  );

  it("go on knowing each other when the site's secret is rotated", async () => {
    await atShop("operator revoke clerk@till");
    await atShop("cluster rotate-secret --yes");
    await atShop(`site profile adopt ${await signed(3, "")} --yes`);
    await expect.poll(() => listed(), patiently).toMatchObject({ contact: "reporting", summary: { profile: { version: 3 } } });
  });

  it("a change arrives after the death of the hub's leader, and each member that is left answers", async () => {
    type Status = { leader: string | null; members: { name: string; address: string }[] };
    const { leader, members } = await vi.waitUntil(async () => {
      const status = await hub.json<Status>("cluster", "status").catch(() => null);
      return status?.leader != null && status;
    }, patiently);
    await hub.killMember(leader!);
    await atShop(`site profile adopt ${await signed(4, "")} --yes`);
    for (const { address } of members.filter(({ name }) => name !== leader))
      await expect
        .poll(() => listed("--endpoint", address), patiently)
        .toMatchObject({ contact: "reporting", summary: { profile: { version: 4 } } });
  });

  it("one command reads from many contexts, a dead one hides no other, and none changes anything", async () => {
    await atShop("context remove clerk --yes");
    for (const { name, power } of hub.instances()) if (power !== "off") await hub.killMember(name);
    const ended = await shop.run("--context", "*", "site", "profile", "show", "-o", "json");
    expect([ended.code, JSON.parse(ended.stdout)]).toMatchObject([
      1,
      {
        contexts: [
          { context: "central", exitCode: 5, output: null, error: { message: expect.stringContaining("no member answers") } },
          { context: "shop-1", exitCode: 0, output: { version: 4 }, error: null },
        ],
      },
    ]);
    expect(await atShop("--context shop-* workload list")).toMatch(/^== shop-1\n.*\nweb /);
    expect(await atShop("--context shop-* workload stop web", 2)).toContain("does not run on many contexts");
    expect(await atShop("--context shop-* workload list --watch", 2)).toContain("--watch does not go");
    expect(await atShop("--context shop-* volume backup list web.0.data --refresh", 1)).toContain("this would change something");
    await atShop("--context mill-* health", 3);
  });

  it("a destroyed site leaves an audit copy that is signed to its last change, and the CA for it", async () => {
    mkdirSync(path("audit"));
    await atShop(`cluster audit sink set archive ${path("audit")}`);
    const { index } = await shop.json<{ index: number }>("setting", "set", "last", "1");
    const ca = /--ca (\S+)/.exec(await atShop("cluster destroy shop-1 --yes --volumes"))?.[1];
    await atShop(`cluster audit verify ${path("audit")} --ca ${ca} --to-index ${index}`);
  });

  it("keeps the CA also of a cluster whose members cannot say whether it has sinks", async () => {
    const ca = readFileSync(join(hub.home, "clusters/central/pki/ca.pem"), "utf8");
    await atHub("cluster stop");
    await atHub("cluster destroy central --yes --volumes");
    const folder = join(hub.home, "audit");
    expect(readdirSync(folder).map((file) => readFileSync(join(folder, file), "utf8"))).toEqual([ca]);
  });
});
