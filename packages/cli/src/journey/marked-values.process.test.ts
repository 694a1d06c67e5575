/**
 * Marked values stand in every place of a Compose project and of a blueprint, on a real cluster. A viewer then reads all that it can, and
 * finds none. Those from outside the Compose file are in no byte of the log or of a backup either. The node need not run containers.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { markPattern } from "@aether/core/internal/sources/testing/marked-files";
import { clientTls } from "@aether/node/internal/base/pki/tls";
import { makeTestClient } from "@aether/node/internal/testing/test-client";
import { readAllAnswers } from "@aether/node/internal/testing/viewer-answers";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { chooseContext, readContexts } from "../base/context/contexts.ts";
import { exit } from "../base/terminal/failure.ts";
import { Assistant } from "../sources/mcp/testing/assistant.ts";
import { compileCache } from "../testing/built-command.ts";
import { expectExit } from "../testing/expect-exit.ts";
import { Operator } from "../testing/operator.ts";

const patiently = { timeout: 100_000, interval: 1_000 };

const compose = `name: blog
services:
  cache:
    image: 127.0.0.1:1/cache@sha256:${"0".repeat(64)}
    entrypoint: [serve, "\${OF_ENTRYPOINT}"]
    command: --requirepass \${OF_COMMAND} marked-argument
    env_file: cache.env
    environment:
      SMTP_CREDENTIALS: \${OF_VARIABLE}
      DSN: Host=db;Password=\${OF_SHELL}
      PASSED_ON:
      PLAIN: marked-literal
    healthcheck:
      test: ping -a \${OF_CHECK} marked-check
`;
const dotEnv = ["OF_ENTRYPOINT", "OF_COMMAND", "OF_VARIABLE", "OF_CHECK", "PASSED_ON"].map(
  (name) => `${name}=marked-outside-${name}\n`,
);

const server = (status: number): string =>
  `require('http').createServer((_, answer) => answer.writeHead(${status}).end()).listen(process.env.PORT)`;

/** Its readiness check fails from the second version on, so that messages, alerts and causes are about marked values too. */
const blueprint = (version: number): string => `name = "shop"
[[services]]
name = "web"
command = ["node", "-e", "${server(version === 1 ? 200 : 503)}", "marked-word-${version}"]
cpu = 0.1
memory = "128MiB"
ports = [{ name = "http" }]
environment = { DSN = "Password=marked-variable-${version}" }
files = [{ path = "app.conf", content = "marked-file-${version}" }]
init = { command = "true marked-init" }
health = { command = "true marked-health" }
readiness = { path = "/marked-path-${version}", headers = { Authorization = "marked-header" }, interval = "500ms", grace = "0s" }
stop = { before = "true marked-stop" }
deployment = { healthy_for = "0s" }
`;

const findMarks = (text: string): readonly string[] => [...new Set(text.match(markPattern))].toSorted();

describe("marked values", { timeout: 240_000 }, () => {
  const toml = clusterFileTemplate({ provider: "local", name: "marked" }).replace(/^size = \d+/m, "size = 1");
  const operator = new Operator("marked", toml);
  const at = (name: string): string => join(operator.folder, name);
  const viewerHome = at("viewer");
  const since = Date.now();
  let commit = "";
  let earlierIndex = 0;

  const run = (line: string, env: Record<string, string> = {}) => operator.begin(line.split(" "), env, operator.folder).ended;
  const runAsViewer = (line: string) => run(line, { AETHER_HOME: viewerHome });

  async function aether(line: string, env?: Record<string, string>): Promise<string> {
    const ended = await run(line, env);
    expectExit(ended, exit.done);
    return ended.stdout;
  }

  async function readAnswers(home: string): Promise<ReadonlyMap<string, string>> {
    const { ca, certificate, key, cluster, endpoints } = chooseContext(await readContexts(home), undefined, undefined);
    const read = (path: string): string => readFileSync(path, "utf8");
    const tls = clientTls({ ca: read(ca), certificate: read(certificate), key: read(key) }, { clusterId: cluster.id });
    const client = makeTestClient(tls, () => endpoints);
    onTestFinished(() => client.close());
    const ids = ["shop", "blog", "web", "web-r2", "web.2", "cache"];
    return readAllAnswers(client, endpoints[0] ?? "", { ids, moments: [earlierIndex], commit, since });
  }

  beforeAll(async () => {
    expectExit(await operator.bootstrap(), exit.done);
    await aether("operator add eve --propose --file eve.pem");
    await aether("context import eve.pem", { AETHER_HOME: viewerHome });
    for (const folder of ["audit", "blog"]) mkdirSync(at(folder));
    await aether(`cluster audit sink set archive ${at("audit")}`);

    writeFileSync(at("blog/compose.yaml"), compose);
    writeFileSync(at("blog/.env"), dotEnv.join(""));
    writeFileSync(at("blog/cache.env"), "ANYTHING=marked-outside-env-file\n");
    await aether("deploy blog/compose.yaml --detach", { OF_SHELL: "marked-outside-shell" });
    writeFileSync(at("shop.toml"), blueprint(1));
    await aether("deploy shop.toml --wait");
    await aether("exec shop/web -- true marked-exec");
    ({ commit, index: earlierIndex } = JSON.parse(await aether("backup create -o json")) as { commit: string; index: number });
    writeFileSync(at("shop.toml"), blueprint(2));
    await aether("deploy shop.toml --detach");
  }, 300_000);

  afterAll(() => operator.dispose(), 60_000);

  it("are in no answer of the API to a viewer", async () => {
    await expect
      .poll(async () => (await runAsViewer("app deployment show web.2")).stdout, patiently)
      .toContain("answered with 503");
    const answers = await readAnswers(viewerHome);
    expect([...answers].flatMap(([path, text]) => findMarks(text).map((mark) => `${path}: ${mark}`))).toEqual([]);
    expect(answers.get("/v1/objects")).toMatch(/^200 .*SMTP_CREDENTIALS/);
  });

  it("are in nothing that a viewer's commands print, and a viewer's export cannot be applied", async () => {
    const lines = {
      "workload show web": "node",
      "workload show cache -o json": "SMTP_CREDENTIALS",
      "app show shop/web": "web-r2",
      "events -o json": '"DSN":"(hidden)"',
      "diff --from 1h": "shop/web",
      "why shop/web": "environment.DSN",
      [`backup diff ${commit}`]: "web",
      "diff shop.toml": 'environment.DSN: "(hidden)" -> "(hidden, not compared)"',
      "cluster audit verify": "entries have hidden values",
      "export --to exported": "wrote",
    };
    for (const [line, expected] of Object.entries(lines)) {
      const { stdout, stderr } = await runAsViewer(line);
      expect.soft(stdout + stderr, line).toContain(expected);
      expect.soft(findMarks(stdout + stderr), line).toEqual([]);
    }
    const exported = readdirSync(at("exported"), { withFileTypes: true }).map(({ name }) => readFileSync(at(`exported/${name}`)));
    expect(findMarks(exported.join())).toEqual([]);
    const applied = await run("apply exported/application-shop.toml --replace --yes");
    expect(applied).toMatchObject({ code: exit.rejected, stderr: expect.stringContaining("a viewer's export") });
  });

  it("are in no answer to an assistant", async () => {
    const assistant = new Assistant();
    const env = { HOME: operator.folder, AETHER_HOME: viewerHome, NODE_COMPILE_CACHE: compileCache };
    await assistant.start({ command: operator.node, args: [operator.command, "mcp"], env });
    onTestFinished(() => assistant.client.close());
    const text = await assistant.read("show", { kind: "file", name: "application/shop" });
    const answers = [
      text,
      await assistant.read("show", { kind: "workload", name: "cache" }),
      await assistant.read("plan", { text: text.replace("0.1", "0.2"), replace: true }),
    ];
    expect(answers.at(-1)).toContain("services.web.cpu");
    expect(findMarks(answers.join())).toEqual([]);
  });

  it("are not sent to a sink, whose copy is proven all the same", async () => {
    const verify = `cluster audit verify audit --ca ${join(operator.clusterFolder, "pki/ca.pem")} --from-index 1 --to-index ${earlierIndex}`;
    await expect.poll(async () => (await run(verify)).stdout, patiently).toContain("signed by members");
    const lines = readdirSync(at("audit")).flatMap((name) =>
      readFileSync(at(`audit/${name}`), "utf8")
        .trimEnd()
        .split("\n"),
    );
    const sent = lines.map((line) => atob((JSON.parse(line) as { data?: string }).data ?? "")).join("");
    expect(sent).toContain("SMTP_CREDENTIALS");
    expect(findMarks(sent + lines.join())).toEqual([]);
  });

  it("are in no byte of the log or of a backup, if they came from outside the Compose file", async () => {
    await aether("backup create");
    await aether("backup download backups");
    const objects = execFileSync("git", ["--git-dir", at("backups/backup.git"), "cat-file", "--batch-all-objects", "--batch"], {
      maxBuffer: 2 ** 28,
    });
    const log = (await readAnswers(operator.home)).get("/v1/audit") ?? "";
    for (const bytes of [objects.toString("latin1"), log]) {
      expect(findMarks(bytes).join()).toContain("marked-literal");
      expect(findMarks(bytes).filter((mark) => /outside|exec/.test(mark))).toEqual([]);
    }
  });
});
