/** A pipeline without a stored key deploys a private site, with the shipped bundles. */
import { randomInt, randomUUID } from "node:crypto";
import { writeFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { hashed } from "@aether/node/internal/agent/delivery/ingress/testing/hashes";
import { pushClaims, startCiSystem } from "@aether/node/internal/identity/login/testing/ci-system";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";
import { logInPipeline } from "./testing/pipeline.ts";
import { withApi } from "../../testing/with-api.ts";
import { resumeRestoredRules } from "../../cluster/rebuild/trust-rules.ts";

const operator = new Operator(
  "piped",
  '[cluster]\nname = "{name}"\nsize = 1\n[security]\ncluster_secret = "${env:SECRET}"\n[cloud]\nprovider = "local"\n[members]\nagents = true\n',
);
operator.env["SECRET"] = randomUUID();
// On an address of its own, no other test's cluster answers.
const entrance = `127.${randomInt(1, 255)}.${randomInt(1, 255)}.1`;
const aether = async (line: string) => (await operator.succeed(...line.split(" "))).stdout;

function write(name: string, text: string): string {
  writeFileSync(join(operator.folder, name), text);
  return join(operator.folder, name);
}

const blueprint = (status: number, route = 'path = "/", password_secret = "shop/staff"'): string =>
  write(
    "shop.toml",
    `name = "shop"
[[services]]
name = "web"
command = ${JSON.stringify([process.execPath, join(import.meta.dirname, "../../monitoring/alerts/testing/site.mjs")])}
cpu = 0.1
environment = { STATUS = "${status}" }
routes = [{ ${route} }]
`,
  );

async function visit(password: string): Promise<number> {
  const authorization = `Basic ${Buffer.from(`ada:${password}`).toString("base64")}`;
  return (await fetch(`http://${entrance}:18080/`, { headers: { authorization } })).status;
}

beforeAll(async () => {
  expectExit(await operator.bootstrap(), exit.done);
  await aether(`ingress open n1 --address ${entrance} --http-port 18080 --https-port 18443`);
  await aether(`secret set shop/staff @${write("htpasswd", `ada:${hashed.bcrypt.hash}\n`)}`);
}, 180_000);
afterAll(() => operator.dispose());

it("a job of Actions deploys under the name of its commit and run, until its rule is removed", async () => {
  await aether(`deploy ${blueprint(200)}`);
  const job = await logInPipeline(operator, "--app", "shop", "--app", "shop-pr-*", "--host", "*.preview.test");
  expectExit(await job.run("deploy", blueprint(202), "--wait"), exit.done);
  expect.soft([await visit(hashed.bcrypt.password), await visit("guess")]).toEqual([202, 401]);
  for (const line of ["why shop", "events --last 1000", "operator list -o wide"])
    expect.soft(await aether(line)).toContain("ci.9f3c2a1.run-4711");
  expect.soft(await aether("events --last 1000 -o json")).toContain(pushClaims.actions.sha);

  const preview = blueprint(200, 'host = "${env:app.name}.preview.test"');
  expect.soft(await job.run("deploy", preview, "--name", "bank")).toMatchObject({ code: exit.rejected });
  expectExit(await job.run("deploy", preview, "--name", "shop-pr-12", "--lifetime", "7d", "--wait"), exit.done);
  expectExit(await job.run("app", "expire", "shop-pr-12", "--yes"), exit.done);

  expect(await aether("operator trust remove ci --yes")).toContain("ended 1 login");
  expect((await job.run("app", "list")).stderr).toContain("has ended");
}, 240_000);

it("a job of GitLab logs in once with the token in its variable, and one without a token is told how to get it", async () => {
  const system = await startCiSystem();
  onTestFinished(system.close);
  const rule = `operator trust set lab --issuer ${system.issuer} --claim project_id=20 --role viewer`;
  const { command, audience } = await operator.json<{ command: string; audience: string }>(...rule.split(" "));
  const env = { AETHER_HOME: join(operator.folder, "gitlab"), ACTIONS_ID_TOKEN_REQUEST_URL: "" };
  const logIn = (token: string) => operator.begin(command.split(" ").slice(1), { ...env, AETHER_ID_TOKEN: token }).ended;
  const token = await system.mint(audience, pushClaims.gitlab);
  expect((await logIn("")).stderr).toContain(audience);
  expect((await logIn(token)).stdout).toContain("as viewer lab.9f3c2a1.run-574");
  expect((await logIn(token)).stderr).toContain("used before");
  expect(await aether("operator trust list")).toContain("project_id=20");
}, 120_000);

it("a zone at a provider keeps its settings, and its token goes to no other provider", async () => {
  await aether("ingress tls zone set example.test --provider cloudflare --secret ${secrets:dns/token}");
  await aether("ingress tls zone set example.test --all-hosts on");
  expectExit(await operator.run(..."ingress tls zone set example.test --provider hetzner".split(" ")), exit.usage);
  expect(await aether("ingress tls zone list")).toMatch(/example\.test +cloudflare +all hosts/);
}, 60_000);

it("a rule is suspended with its author, is resumed, and admits the same jobs to a cluster from the backup", async () => {
  const system = await startCiSystem();
  onTestFinished(system.close);
  const runAt = (computer: string, line: string, env = {}) =>
    operator.begin(line.split(" "), { AETHER_HOME: join(operator.folder, computer), ...env }).ended;
  const readLogin = (at: Operator) => at.json<{ command: string; audience: string }>("operator", "trust", "list");
  const { command, audience } = await readLogin(operator);
  async function logIn(run: string, line = command) {
    const token = await system.mint(audience, { ...pushClaims.gitlab, pipeline_id: run });
    return runAt(run, line.replace("aether ", "").replace("NAME", "nightly"), { AETHER_ID_TOKEN: token });
  }
  await aether(`operator add ada --file ${operator.folder}/ada.pem`);
  await runAt("ada", `context import ${operator.folder}/ada.pem`);
  expectExit(
    await runAt("ada", `operator trust set nightly --issuer ${system.issuer} --claim project_id=20 --app shop`),
    exit.done,
  );
  expect.soft((await operator.succeed("operator", "revoke", "ada")).stderr).toContain("aether operator trust resume nightly");
  expect.soft((await logIn("1")).stderr).toContain("its author ada was revoked");
  await aether("operator trust resume nightly --yes");
  expectExit(await logIn("2"), exit.done);

  await aether("backup create");
  const rebuilt = new Operator(operator.cluster, readFileSync(operator.file, "utf8"));
  onTestFinished(() => rebuilt.dispose());
  Object.assign(rebuilt.env, operator.env);
  await aether(`backup download ${rebuilt.folder}/copy.git`);
  await aether(`cluster destroy ${operator.cluster} --yes --volumes`);
  const { stdout } = await rebuilt.succeed(
    "cluster",
    "bootstrap",
    "--config",
    rebuilt.file,
    "--from-backup",
    `${rebuilt.folder}/copy.git`,
  );
  expect.soft(stdout).toContain("the pipeline of trust rule nightly");
  const line = (await readLogin(rebuilt)).command;
  expect.soft((await logIn("3", line)).stderr).toContain("it comes from a backup");
  await withApi(rebuilt.home, resumeRestoredRules);
  expectExit(await logIn("3", line), exit.done);
  expect((await runAt("3", "app list")).stdout).toContain("shop");
}, 300_000);
