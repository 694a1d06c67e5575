/**
 * The dashboard with what lies outside a cluster, in Chromium: HAProxy, a git remote, an S3 bucket, an SFTP server and a webhook are real,
 * and a BMC and a cloud are fakes. All are on loopback. The steps build on each other.
 */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { haproxyObstacle } from "@aether/node/internal/agent/delivery/ingress/haproxy/haproxy";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import {
  canRunS3,
  canRunSshd,
  makeSshKey,
  pathOf,
  startS3,
  startSshd,
} from "@aether/node/internal/agent/storage/backup/testing/servers";
import { FakeRedfish } from "@aether/node/internal/fencing/devices/redfish/testing/fake-redfish";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { chromiumPath } from "../../delivery/deploy/testing/browser.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { hetzner } from "../../testing/cloud-vendors.ts";
import { saveImage } from "../../testing/image-archive.ts";
import { Operator } from "../../testing/operator.ts";
import { Desk } from "./testing/desk.ts";
import type { Tab } from "./testing/tab.ts";

const patiently = { timeout: 90_000, interval: 300 };
const hasHaproxy = (await haproxyObstacle()) === null;
const hasRestic = pathOf("restic") !== undefined;
const hasContainerEngine = pathOf("podman") !== undefined || existsSync("/var/run/docker.sock");
const small = 'cpu = 0.05\nmemory = "128MiB"';

/** Fences the node, which cuts its power, and presses the button that its page then has. */
async function switchOffAndOn(desk: Desk, tab: Tab, node: string): Promise<void> {
  await desk.aether(`fence start ${node} --reason test --yes`);
  await tab.goTo(`#/nodes/${node}`);
  await tab.region("Fence").getByRole("button", { name: "Switch on…" }).click();
  await tab.keep("fenced");
  await tab.confirm("Switch on");
}

describe.skipIf(chromiumPath === undefined)("the dashboard of a local cluster", { timeout: 240_000 }, () => {
  const desk = new Desk(new Operator("local", ""));
  const at = (name: string): string => join(desk.operator.folder, name);
  const hook = { status: 500, bodies: new Array<string>() };
  const receiver = createServer((request, response) => {
    void request.toArray().then((chunks) => {
      if (hook.status === 200) hook.bodies.push(chunks.join(""));
      response.writeHead(hook.status).end();
    });
  });
  const remote = at("backup.git");
  let tab: Tab;

  beforeAll(async () => {
    execFileSync("git", ["init", "--quiet", "--bare", remote]);
    const sections = `[members]\nentrances = false\n[backup]\ndebounce = "1h"\nremote = "${remote}"`;
    writeFileSync(desk.operator.file, `[cluster]\nname = "local"\nsize = 1\n[cloud]\nprovider = "local"\n${sections}\n`);
    await desk.aether(`cluster bootstrap --config ${desk.operator.file}`);
    await once(receiver.listen(0, "127.0.0.1"), "listening");
    await desk.aether(
      `alert receiver set hook --type webhook --url http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`,
    );
    await desk.aether("alert rule set receiver-failing --for 0s");
    tab = await desk.signIn("--direct");
  }, 400_000);

  afterEach(() => expect(tab.faults).toEqual([]));

  afterAll(async () => {
    await desk.closeBrowser();
    receiver.close();
    await desk.operator.dispose();
  });

  it("opens by a direct link, and by a forwarded one until its command ends", async () => {
    await tab.sees("n1 leads");
    const forwarder = desk.operator.begin(["dashboard", "--forward", "--print"]);
    onTestFinished(() => void forwarder.process.kill("SIGKILL"));
    await forwarder.sees("until Ctrl-C");
    const forwarded = await desk.visit(forwarder.stdout().trim());
    onTestFinished(() => forwarded.page.context().close());
    await forwarded.sees("n1 leads");
    expect(new URL(forwarded.page.url()).port).not.toBe(new URL(tab.page.url()).port);
    await desk.setSecret("notes/key", "swordfish");
    await forwarded.sees("notes/key", forwarded.region("Newest events"));
    forwarder.process.kill("SIGINT");
    await forwarder.ended;
    await forwarded.sees(/No member answers|session has ended/i);
    expect(forwarded.faults).toEqual([]);
  });

  it("leads from a machine that its BMC has switched off to the button that switches it on", async () => {
    const bmc = new FakeRedfish();
    await bmc.listen();
    onTestFinished(() => bmc.close());
    await desk.aether("cluster scale --agents 1");
    await desk.setSecret("bmc/password", bmc.password);
    const keys = Object.entries({ type: "redfish", ...bmc.access }).map(([key, value]) => `${key} = "${value}"\n`);
    await desk.aether(`fence levels a1 ${desk.write("bmc.toml", `[[levels]]\n${keys.join("")}`)}`);
    bmc.onPowerLoss = () => void desk.operator.killNode("a1");
    await switchOffAndOn(desk, tab, "a1");
    await expect.poll(() => bmc.orders, patiently).toEqual(["ForceOff", "On"]);
    await tab.sees(/power of a1/i, tab.region("Timeline"));
  });

  it("shows that the remote refuses the cluster's backups, and later that it has them", async () => {
    const refusing = join(remote, "hooks/pre-receive");
    writeFileSync(refusing, "#!/bin/sh\necho 'the freeze ends on monday' >&2\nexit 1\n", { mode: 0o755 });
    await desk.aether("backup create --detach");
    await tab.goTo("#/backups");
    await tab.sees(remote);
    await tab.sees(/last push failed: .*the freeze ends on monday/);
    await tab.keep("remote");
    rmSync(refusing);
    await desk.aether("backup push");
    await tab.page.getByText("last push failed").waitFor({ state: "detached" });
    await tab.page.getByRole("cell", { name: "yes", exact: true }).first().waitFor();
  });

  it.skipIf(!hasHaproxy)("has the address at which HAProxy serves a route by TLS", async () => {
    const command = `node -e 'http.createServer((_, to) => to.end("open for business")).listen(process.env.PORT, process.env.AETHER_HOST)'`;
    const service = `name = "web"\ncommand = ${JSON.stringify(command)}\nroutes = [{ host = "shop.localhost", tls = "cluster" }]`;
    const blueprint = `name = "shop"\n[deployment]\nhealthy_for = "0s"\n[[services]]\n${service}\n${small}`;
    await desk.aether(`ingress open n1 --proxy haproxy --http-port ${await freePort()} --https-port ${await freePort()}`);
    await desk.aether(`deploy ${desk.write("shop.toml", blueprint)} --wait`);
    await tab.goTo("#/routes");
    await tab.sees(/n1.*serving.*haproxy/, tab.region("Entrances"));
    await tab.sees(/shop\.localhost.*issued/, tab.region("Certificates"));
    await tab.sees("100% to 1 instance");
    await tab.keep("haproxy");
    const visitor = await desk.visit((await tab.page.getByRole("link", { name: /^https:/ }).getAttribute("href"))!);
    await visitor.sees("open for business");
    await visitor.page.context().close();
  });

  /** `keys` are those of `[backup]` besides the password. */
  async function backUpByButton(name: string, keys: string, folder: string): Promise<void> {
    const volumes = 'volumes = [{ name = "data", path = "data", size = "1MiB" }]';
    const backup = `[backup]\npassword = "\${secrets:notes/key}"\n${keys}`;
    const file = `name = "${name}"\ncommand = "date >data/day; exec sleep 900"\n${small}\n${volumes}\n${backup}`;
    await desk.aether(`run ${desk.write(`${name}.toml`, file)}`);
    await tab.goTo(`#/volumes/${name}.0.data`);
    await tab.button("Back up now").click();
    await tab.sees(/could lose \d+ (s|min) of writes/);
    await tab.keep(name);
    expect(readdirSync(join(folder, "snapshots"))).not.toEqual([]);
    await tab.goTo("#/secrets/notes%2Fkey");
    await tab.sees(`the backups of workload ${name}`, tab.region("Used by"));
  }

  it.skipIf(!hasRestic || !canRunS3())("backs a volume up to S3", async () => {
    mkdirSync(at("s3/bucket"), { recursive: true });
    const server = await startS3(at("s3"), "planted", "planted");
    onTestFinished(() => server.stop());
    await desk.setSecret("s3/key", "planted");
    const keys = 'access_key = "${secrets:s3/key}"\nsecret_key = "${secrets:s3/key}"';
    await backUpByButton("notes", `repository = "s3:http://127.0.0.1:${server.port}/bucket"\n${keys}`, at("s3/bucket"));
  });

  it.skipIf(!hasRestic || !canRunSshd())("backs a volume up by SFTP", async () => {
    mkdirSync(at("sftp"));
    await desk.setSecret("ssh/key", makeSshKey(at("sftp/user")).secret);
    const keys = `ssh_key = "\${secrets:ssh/key}"\nhost_key = "${makeSshKey(at("sftp/host")).known}"`;
    const server = await startSshd(at("sftp"));
    onTestFinished(() => server.stop());
    const folder = at("sftp/backups");
    await backUpByButton("diary", `repository = "sftp://root@127.0.0.1:${server.port}/${folder}"\n${keys}`, folder);
  });

  it.skipIf(hasContainerEngine)(
    "creates a container from an image's file, and says why it waits where no node can run one",
    async () => {
      saveImage(at("web.tar"), process.arch === "x64" ? "amd64" : process.arch, { Cmd: ["/web"] });
      await tab.goTo("#/create?kind=container");
      await tab.choose("Open files", at("web.tar"));
      await tab.page.getByLabel("Name", { exact: true }).fill("box");
      await tab.page.getByLabel("Image", { exact: true }).fill("./web.tar");
      await tab.button("Show the plan").click();
      await tab.sees(/box would wait.*podman/, tab.page.getByRole("dialog"));
      await tab.confirm("Apply");
      await tab.sees(/1 instance without a node.*podman/, tab.page.locator(".callout"));
      await tab.keep("container");
      expect(await desk.aether("artifact list")).toMatch(/^web .* 10 KiB/m);
    },
  );

  it("names a receiver that messages do not reach, and sends it a test", async () => {
    await tab.goTo("#/alerts/receiver-failing%3Ahook");
    await tab.sees(/receiver hook fails: .*500/i);
    await tab.keep("receiver");
    hook.status = 200;
    await tab.button("Send a test…").first().click();
    await tab.confirm("Send a test");
    await expect.poll(() => hook.bodies.join(), patiently).toMatch(/"test"/);
    await tab.sees("resolved", tab.page.locator(".heading > .status"));
  });
});

it.skipIf(chromiumPath === undefined)("the dashboard switches a machine on at its cloud", { timeout: 300_000 }, async () => {
  const stage = await CloudStage.open("prod", 1, hetzner);
  Object.assign(stage.operator.env, stage.env);
  const desk = new Desk(stage.operator);
  onTestFinished(() => desk.closeBrowser().then(() => stage.dispose()));
  await desk.aether(`cluster bootstrap --config ${stage.operator.file}`);
  await desk.aether("cluster scale --agents 1 --timeout 90s");
  const tab = await desk.signIn("--direct");
  await tab.sees("n1 leads");
  await switchOffAndOn(desk, tab, "a1");
  await tab.sees("ok", tab.page.locator(".heading > .status"));
  const states = [...stage.vendor.fake.servers.values()].map(({ status }) => status);
  expect([states, stage.vendor.violations(), tab.faults]).toEqual([["running", "running"], [], []]);
});
