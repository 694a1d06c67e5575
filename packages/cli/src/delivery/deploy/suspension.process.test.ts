/** A pipeline's releases on a site whose only client sends POSTs, which no entrance can repeat. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { freePort, get } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const clusterFile = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n';
const program = `const { RELEASE, PORT } = process.env;
require("node:http")
  .createServer(({ method }, response) => response.writeHead(method === "POST" && RELEASE === "bad" ? 500 : 200).end(RELEASE))
  .listen(PORT);`;

const blueprint = (path: string, release: string): string => `name = "shop"
[deployment]
healthy_for = "0s"
evaluate_every = "500ms"
hold = "${release === "bad" ? "1h" : "0s"}"
[[services]]
command = ${JSON.stringify([process.execPath, path])}
environment = { RELEASE = "${release}" }
health = { path = "/", interval = "1s", failures = 30 }
routes = [{ host = "shop.test" }]`;

it("a release that fails only on POST loses its visitors, and gives way to its fix", { timeout: 240_000 }, async () => {
  const operator = new Operator("suspension", clusterFile);
  onTestFinished(() => operator.dispose());
  const path = join(operator.folder, "shop.cjs");
  const file = join(operator.folder, "shop.toml");
  writeFileSync(path, program);
  const deploy = (release: string, ...flags: readonly string[]) => {
    writeFileSync(file, blueprint(path, release));
    return operator.run("deploy", file, ...flags);
  };
  await operator.succeed("cluster", "bootstrap", "--config", operator.file);
  const port = await freePort();
  const ports = ["--http-port", String(port), "--https-port", String(await freePort())];
  await operator.succeed("ingress", "open", "n1", "--address", "127.0.0.1", ...ports);
  expect(await deploy("first", "--wait")).toMatchObject({ code: exit.done });
  const post = () => get({ port, method: "POST", path: "/order", headers: { host: "shop.test" } }, "one");
  const visits = setInterval(() => void post().catch(() => undefined), 50);
  onTestFinished(() => clearInterval(visits));

  const suspended = { code: exit.failed, stderr: expect.stringContaining("suspended") };
  expect(await deploy("bad", "--wait")).toMatchObject(suspended);
  await expect.poll(post, { timeout: 30_000 }).toMatchObject({ status: 200, body: "first" });
  expect.soft(await deploy("bad")).toMatchObject(suspended);
  expect(await deploy("fixed", "--wait")).toMatchObject({ code: exit.done });
  expect(await post()).toMatchObject({ status: 200, body: "fixed" });
});
