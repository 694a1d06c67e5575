/** The dashboard says how things stand, and leaves a way on. In Chromium on a real cluster of one; the steps build on each other. */
import { freePort, get } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { chromiumPath } from "../../delivery/deploy/testing/browser.ts";
import { Operator } from "../../testing/operator.ts";
import { Desk } from "./testing/desk.ts";
import type { Tab } from "./testing/tab.ts";

const clusterFile = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n';
const desk = new Desk(new Operator("local", clusterFile));
let tab: Tab;
let port = 0;

/** `status` may be an expression of the request, `_`. */
const serving = (status: number | string): string =>
  `exec node -e 'http.createServer((_, to) => to.writeHead(${status}).end()).listen(process.env.PORT, process.env.AETHER_HOST)'`;
const small = 'cpu = 0.05\nmemory = "128MiB"';

/** Its path. The database has a volume, so its releases replace each other in place. */
function shop({ web = serving(200), db = `echo the first database; ${serving(200)}` } = {}): string {
  return desk.write(
    "shop.toml",
    `name = "shop"
[deployment]
healthy_for = "3s"
strategy = "immediate"
[[services]]
name = "web"
command = ${JSON.stringify(web)}
uses = ["db"]
routes = [{ path = "/" }]
${small}
[[services]]
name = "db"
command = ${JSON.stringify(db)}
ports = [{ name = "sql", protocol = "tcp" }]
volumes = [{ name = "data", path = "data", size = "1MiB" }]
${small}
`,
  );
}

const dialog = () => tab.page.getByRole("dialog");
const field = (label: string) => tab.page.getByLabel(label, { exact: true });
const headingState = () => tab.page.locator(".heading > .status");

describe.skipIf(chromiumPath === undefined)("the dashboard", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    await desk.aether(`cluster bootstrap --config ${desk.operator.file}`);
    port = await freePort();
    await desk.aether(`ingress open n1 --proxy builtin --http-port ${port} --https-port ${await freePort()}`);
    await desk.aether(`deploy ${shop()} --wait`);
    tab = await desk.signIn();
  }, 400_000);

  afterEach(() => expect(tab.faults).toEqual([]));

  afterAll(async () => {
    await desk.closeBrowser();
    await desk.operator.dispose();
  });

  it("shows an application in maintenance as that, and as serving once it has ended", async () => {
    await desk.aether("ingress maintenance on shop/web");
    await tab.sees(/shop.*in maintenance/, tab.region("Applications"));
    await tab.keep("maintenance");
    await tab.goTo("#/applications/shop");
    await tab.sees("in maintenance", headingState());
    expect(await tab.barriers()).toEqual([]);
    await desk.aether("ingress maintenance off shop/web");
    await tab.sees("serves", headingState());
  });

  it("does not say that an application serves while its front page fails", async () => {
    await desk.aether(`deploy ${shop({ web: serving(500) })} --detach`);
    await tab.sees(/shop\/web.*answers with the status 500/, tab.page.locator(".callout"));
    await tab.sees("down", headingState());
    await tab.keep("down");
    await desk.aether(`deploy ${shop()} --wait --replace`);
    await tab.sees("serves", headingState());
  });

  it("does not call a release a success whose last visitors have all failed, until one is served", async () => {
    const visit = (path: string) => get({ port, path });
    await tab.goTo("#/nodes");
    await desk.aether(`deploy ${shop({ web: serving('_.url === "/order" ? 500 : 200') })} --wait`);
    // The member must have read the entrance since the release has ended, which it does in each round.
    await sleep(11_000);
    for (let count = 0; count < 4; count++) await visit("/order");
    await tab.goTo("#/applications/shop");
    await tab.sees(/Release of web has ended, but shop does not serve now.*errors, as at \/order/);
    await visit("/");
    await tab.sees("Release of web has succeeded");
    await desk.aether(`deploy ${shop()} --wait`);
  });

  it("leaves the verdict on a stopped application's release to the start, and leads to the log of what has failed", async () => {
    await desk.aether("app stop shop");
    const deployed = await desk.aether(`deploy ${shop({ db: "echo the second database; exit 1" })} --wait`);
    expect(deployed).toMatch(/release 2 of db is not tried yet.*\n.*aether app start shop$/m);
    await tab.sees("Release 2 of db is not tried yet");
    await tab.sees(/Release 2 of db.*not tried yet/, tab.region("Releases"));
    expect(await tab.page.locator("main").innerText()).not.toContain("has succeeded");
    await tab.keep("untried");
    await tab.link("Open the deployment").click();
    await tab.sees("not tried yet", headingState());
    expect(await tab.barriers()).toEqual([]);

    expect(await desk.aether("app start shop", exit.failed)).toMatch(/release 2 of shop\/db .*rolled back: .*crashed/);
    await tab.sees("The service went back to release 1.");
    await tab.link("Its whole log").click();
    await tab.sees("Logs of shop/db");
    await tab.sees("the second database", tab.page.getByRole("log"));
    expect(await tab.page.getByRole("log").innerText()).not.toContain("the first database");
  });

  it("gives the form back, filled in, when an application's first release has failed", async () => {
    async function apply(command: string): Promise<void> {
      await field("Command").fill(command);
      await tab.button("Show the plan").click();
      await tab.sees("the application blog", dialog());
      await tab.confirm("Apply");
    }
    await tab.goTo("#/create");
    const answers = { Name: "blog", "CPU cores": "0.05", Memory: "128MiB", "Public host name": "blog.localhost" };
    for (const [label, text] of Object.entries(answers)) await field(label).fill(text);
    await apply("echo no such theme; exit 1");
    await tab.sees(/Release of blog has failed.*rolled back: .*crashed/);
    expect(await tab.barriers()).toEqual([]);
    await tab.link("Edit and try again").click();
    await expect.poll(() => field("Command").inputValue()).toBe("echo no such theme; exit 1");
    expect(await field("Public host name").inputValue()).toBe("blog.localhost");
    await tab.keep("again");
    await apply(serving(200));
    await tab.sees("serves", headingState());
  });

  it("shows a proposal as it was at an earlier moment", async () => {
    const file = desk.write("clock.toml", `name = "clock"\ncommand = "sleep 900"\n${small}`);
    const { id } = await desk.operator.json<{ id: string }>("proposal", "create", file, "--reason", "time");
    const { index } = await desk.operator.json<{ index: number }>("cluster", "status");
    await desk.aether(`proposal reject ${id} --reason never`);
    await tab.goTo(`#/proposals/${id}`);
    await tab.sees("rejected", headingState());
    await tab.goTo(`#/proposals/${id}?at=${index}`);
    await tab.sees("open", headingState());
    await tab.sees("Adds the workload clock");
    await tab.keep("past");
  });

  it("tells a viewer at an Edit address that the role is the reason", async () => {
    const viewer = await desk.signIn("--role", "viewer");
    await viewer.sees("shop");
    await viewer.goTo("#/edit/application%2Fshop");
    await viewer.sees("You are a viewer. Only an operator can change this.");
    await viewer.page.context().close();
  });

  it("names the users of a service that is to be removed, as the command does", async () => {
    const warning = "shop/db is still used by shop/web";
    await tab.goTo("#/applications/shop");
    await tab.button("Remove…").click();
    await dialog().getByLabel("What").selectOption("db");
    await tab.sees(warning, dialog());
    expect(await tab.barriers()).toEqual([]);
    await tab.page.keyboard.press("Escape");
    expect(await desk.aether("app remove shop --service db", exit.rejected)).toContain(warning);
  });

  it("says that a drain closes the entrance", async () => {
    await tab.goTo("#/nodes/n1");
    await tab.button("Drain…").click();
    await tab.sees("The entrance n1 takes no visitors until you undrain the node. No other entrance serves.", dialog());
    expect(await tab.barriers()).toEqual([]);
    await tab.page.keyboard.press("Escape");
  });

  it("gives the duty of a drained node as drained", async () => {
    await desk.aether("cluster scale --agents 1");
    await desk.aether("node drain a1 --yes");
    await tab.goTo("#/nodes/a1");
    await tab.sees("Dutydrained");
  });
});
