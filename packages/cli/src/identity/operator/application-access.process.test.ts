/** A pipeline and a team with access to one application, beside another, on a real cluster of one member. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { processorName } from "@aether/core/internal/workloads/spec/processors";
import { startProvider } from "@aether/node/internal/identity/login/testing/real-provider";
import { projectWith } from "../../delivery/compose/testing/folder.ts";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { Tab } from "../../monitoring/dashboard-page/testing/tab.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { saveImage } from "../../testing/image-archive.ts";
import { Operator } from "../../testing/operator.ts";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";

const foreign = /bank|ledger/;
const admin = new Operator(
  "local",
  '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n',
);
afterAll(() => admin.dispose());

function write(name: string, text: string, mode = 0o644): string {
  const path = join(admin.folder, name);
  writeFileSync(path, text, { mode });
  return path;
}

function blueprint(name: string, service: string, word: string, more = ""): string {
  const program = write(`${name}.sh`, `#!/bin/sh\necho ${word} of ${name}\nexec sleep 3600\n`, 0o755);
  const keys = `name = "${service}"\nartifact = "${program}"\ncpu = 0.05\nmemory = "32MiB"\n${more}`;
  return write(`${name}.toml`, `name = "${name}"\n[deployment]\nhealthy_for = "0s"\n[[services]]\n${keys}\n`);
}

/** Runs the command with the pipeline's access file, and returns what it has printed. */
async function ci(code: number, ...words: readonly string[]): Promise<string> {
  const ended = await admin.begin(words, { AETHER_HOME: join(admin.folder, "ci") }).ended;
  const printed = ended.stdout + ended.stderr;
  expect.soft(ended.code, `${words.join(" ")}\n${printed}`).toBe(code);
  return printed;
}

describe("access to one application", { timeout: 400_000 }, () => {
  beforeAll(async () => {
    expectExit(await admin.bootstrap(), 0);
    await admin.succeed("secret", "set", "bank/key", `@${write("key", "1234")}`);
    await admin.succeed("secret", "set", "shop/old", `@${write("key", "5678")}`);
    await Promise.all(
      [blueprint("shop", "web", "first"), blueprint("bank", "ledger", "balance")].map((file) =>
        admin.succeed("deploy", file, "--wait"),
      ),
    );
  }, 400_000);

  it("is given for an application that runs, and names its access to the host", async () => {
    const file = join(admin.folder, "ci.pem");
    const { stderr } = await admin.succeed("operator", "add", "ci", "--app", "shop", "--app", "shop-pr-*", "--file", file);
    await ci(0, "context", "import", file);
    expect(stderr).toMatch(/shop has access to its nodes.*a process outside a container/);
    expect(stderr).toContain("includes the unused secrets shop/old");
    expect((await admin.succeed("operator", "list")).stdout).toContain("app:shop");
  });

  it("deploys, reads logs, rolls back, scales and asks why", async () => {
    await ci(0, "deploy", blueprint("shop", "web", "second"), "--wait");
    await expect.poll(() => ci(0, "logs", "shop"), { timeout: 30_000, interval: 2_000 }).toContain("second of shop");
    await ci(0, "app", "rollback", "shop");
    await ci(0, "app", "scale", "shop", "--instances", "2");
    for (const line of [
      "why shop",
      "app list",
      "app show shop",
      "app history shop",
      "workload list",
      "health",
      "export application/shop",
    ])
      expect.soft(await ci(0, ...line.split(" "))).not.toMatch(foreign);
  });

  it("gets nothing of another application", async () => {
    for (const line of ["logs bank", "logs ledger-r1", "why bank", "app scale ledger --instances 0"])
      expect.soft(await ci(3, ...line.split(" "))).not.toContain("balance");
    await ci(4, "deploy", join(admin.folder, "bank.toml"));
    await ci(4, "cluster", "status");
    const greedy = blueprint("shop", "web", "third", 'environment = { KEY = "${secrets:bank/key}" }');
    expect(await ci(4, "deploy", greedy)).toContain("does not let shop gain the secret bank/key");
  });

  it("makes and ends a preview", async () => {
    await ci(0, "deploy", blueprint("shop", "web", "preview"), "--name", "shop-pr-1", "--lifetime", "1h", "--yes");
    await ci(0, "app", "expire", "shop-pr-1", "--yes");
  });

  // The node need not run containers: what counts is what the cluster accepts.
  it("deploys a Compose project with its build, folder, volume and password, but with no folder of the node", async () => {
    const compose = (volume: string): string =>
      `name: shop-pr-2\nservices:\n  site:\n    build: site\n    volumes: [./html:/www:ro, "${volume}:/data"]\n` +
      "    environment: { DB_PASSWORD: hush }\nvolumes:\n  data:\n";
    const file = join(
      projectWith({ "compose.yaml": compose("/srv/data"), "site/Dockerfile": "", "html/index.html": "hello" }),
      "compose.yaml",
    );
    const engine = write("engine", '#!/bin/sh\ncase $1 in save) cp "$0.tar" "${2#--output=}";; esac\n', 0o755);
    saveImage(`${engine}.tar`, processorName(process.arch));
    admin.env["AETHER_BUILD_ENGINE"] = engine;
    expect.soft(await ci(4, "deploy", file, "--detach")).toContain("the node's folder /srv/data");
    writeFileSync(file, compose("data"));
    expect(await ci(0, "deploy", file, "--detach")).toContain("shop-pr-2/site.DB_PASSWORD is set");
  });

  it("somebody of several teams chooses one with login --app", async () => {
    const provider = await startProvider({
      kim: { email: "kim@example.org", email_verified: true, groups: ["bankers", "sellers"] },
    });
    onTestFinished(() => provider.close());
    const settings = `operator oidc set --issuer ${provider.issuer} --client-id aether --ca ${write("provider.pem", provider.ca)}`;
    const grants = ["--grant", "operator,app:bank=bankers", "--grant", "operator,app:shop=sellers"];
    const { command } = await admin.json<{ command: string }>(...settings.split(" "), ...grants);
    const env = { AETHER_HOME: join(admin.folder, "kim") };
    async function logIn(application: string) {
      const login = admin.begin([...command.split(" ").slice(1), "--browser", "--app", application], env);
      await login.sees("https://");
      await provider.browse(/https:\S+/.exec(login.stderr())?.[0] ?? "", "kim");
      return login.ended;
    }
    expectExit(await logIn("blog"), 4);
    for (const application of ["shop", "bank"]) {
      expectExit(await logIn(application), 0);
      const { stdout } = await admin.begin(["app", "list"], env).ended;
      expect(new Set(stdout.match(/shop|bank/g))).toEqual(new Set([application]));
    }
  });

  it.skipIf(chromiumPath === undefined)("a group of the single sign-on has it in the dashboard", async () => {
    const provider = await startProvider({
      bob: { email: "bob@example.org", email_verified: true, groups: ["writers", "sellers"] },
    });
    onTestFinished(() => provider.close());
    const settings = [
      "--issuer",
      provider.issuer,
      "--client-id",
      "aether",
      "--ca",
      write("provider.pem", provider.ca),
      "--dashboard",
    ];
    const grants = ["--grant", "operator,app:blog=writers", "--grant", "operator,app:shop=sellers"];
    const {
      dashboard: [origin = ""],
    } = await admin.json<{ dashboard: string[] }>("operator", "oidc", "set", ...settings, ...grants);
    await expect.poll(async () => (await fetch(origin)).ok, { timeout: 90_000 }).toBe(true);
    const browser = (await openBrowser())!;
    onTestFinished(() => browser.close());
    const tab = await Tab.open(browser, `${origin}/#/applications`, { ignoreHTTPSErrors: true });
    await tab.page.getByText("I belong to several").click();
    await tab.page.locator("[name=application]").fill("shop");
    await tab.button("Sign in at 127.0.0.1").click();
    await tab.page.locator("[name=login]").fill("bob");
    await tab.page.locator("[name=password]").fill("any");
    await tab.button("Sign-in").click();
    await tab.button("Continue").click();
    await tab.sees(/bob\+[0-9a-f]{10}~/, tab.page.getByRole("banner"));
    await tab.sees("shop");
    const links = tab.page.getByRole("navigation", { name: "Views" }).getByRole("link");
    const views = await links.evaluateAll((all) => all.map((link) => (link as unknown as { hash: string }).hash));
    expect(views).not.toContain("#/nodes");
    for (const view of [...views, "#/applications/shop", "#/deployments/web.1", "#/workloads/web-r1"]) {
      await tab.goTo(view);
      expect.soft(await tab.page.locator("body").innerText(), view).not.toMatch(/bank|ledger|not open to you|your access is to/i);
    }
    for (const [secret, buttons] of Object.entries({ "shop%2Fnew": 1, "bank%2Fkey": 0 })) {
      await tab.goTo(`#/secrets/${secret}`);
      await tab.sees("There is no secret");
      expect(await tab.button("Set a new value…").count(), secret).toBe(buttons);
    }
    const token = await tab.page.evaluate<string>('localStorage.getItem("aether-token")');
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const body = JSON.stringify({ total: 3, cause: "a test" });
    const scale = async (service: string) =>
      (await fetch(`${origin}/v1/app-services/${service}/scale`, { method: "POST", headers, body })).status;
    expect([await scale("web"), await scale("ledger"), (await fetch(`${origin}/v1/nodes`, { headers })).status]).toEqual([
      200, 404, 403,
    ]);
    // The command asks for no log of a workload that it cannot see, so this goes to the stream itself.
    const { instances } = await admin.json<WorkloadShown>("workload", "show", "ledger-r1");
    const socket = new WebSocket(`${origin.replace("http", "ws")}/v1/workloads/ledger-r1/logs`, ["aether", `bearer.${token}`]);
    onTestFinished(() => socket.terminate());
    await once(socket, "open");
    socket.send(JSON.stringify({ t: "logs", placement: instances[0]?.placement, follow: false }));
    expect(String(await once(socket, "message"))).toContain("ledger-r1 has no placement");
    expect(tab.faults).toEqual([]);
  });
});
