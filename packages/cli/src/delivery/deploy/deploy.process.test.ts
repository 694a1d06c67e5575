/** The tutorial, then the operator's guide and a release that does not start, typed on one real cluster. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { Bindings, readPage } from "../../testing/page.ts";
import { PageShell } from "../../testing/page-shell.ts";

const page = readFileSync(join(import.meta.dirname, "../../../../../docs/start/ship-a-service.md"), "utf8");
const shell = new PageShell();

async function typed(line: string, exitCode = 0): Promise<readonly string[]> {
  const { code, printed } = await shell.run(line);
  expect(code, `${line}\n${printed.join("\n")}\n`).toBe(exitCode);
  return printed;
}
const says = async (line: string, exitCode = 0): Promise<string> => (await typed(line, exitCode)).join("\n");

afterAll(async () => {
  await shell.run("test -s traffic.txt || kill $(cat traffic.pid); aether cluster destroy --yes --volumes");
  await shell.dispose();
}, 120_000);

it("docs/start/ship-a-service.md does in every line what it says", { timeout: 400_000 }, async () => {
  const names = new Bindings(page);
  for (const { text, exitCode, prints } of readPage(page)) {
    const printed = await typed(text, exitCode);
    expect(prints && names.firstMissing(prints, printed), `${text}\n${printed.join("\n")}\n`).toBeNull();
  }
});

/** The jar is a script, so that the test needs no Java. */
async function build(
  version: string,
  script = `require("node:http").createServer((_, answer) => answer.end("${version}")).listen(process.env.PORT)`,
) {
  const blueprint = `id = "org.example:my-app:${version}"
[[slices]]
artifact = "org.example:my-service:${version}"
command = ["node", "my-service-${version}.jar"]
cpu = 0.25
routes = [{ path = "/" }]
restart.delay = "0s"
[deployment]
healthy_for = "0s"
[[deployment.canary.stages]]
traffic_percent = 5
observation_minutes = 5
`;
  writeFileSync(join(shell.folder, "target", `my-service-${version}.jar`), script);
  writeFileSync(join(shell.folder, "target", "blueprint.toml"), blueprint);
  await typed(`aether artifact upload target/my-service-${version}.jar`);
}

it("the commands of the operator's guide work as printed there", { timeout: 400_000 }, async () => {
  await typed("mkdir target");
  await build("1.0.0");
  const url = (await typed("aether deploy target/blueprint.toml")).at(-1) ?? "";
  const served = async (side = ""): Promise<string> => (await fetch(url, { headers: { "x-aether-side": side } })).text();
  const [, first] = /commit (\w+)/.exec(await says("aether backup create")) ?? [];
  await build("1.1.0");
  await typed("aether deploy target/blueprint.toml --strategy canary");
  expect(await says(`aether backup restore ${first} --dry-run`)).toContain("! release 2 of my-service is rolled back");
  expect(await says("aether app status")).toMatch(/is observing 5%/);
  expect([await served("stable"), await served("candidate")]).toEqual(["1.0.0", "1.1.0"]);
  expect(await says("aether logs my-service 2>&1")).toMatch(/my-service-r1.*my-service-r2/);
  expect(await says("aether deploy rollback")).toMatch(/was rolled back/);
  expect(await served("candidate")).toBe("1.0.0");
  await typed("aether deploy target/blueprint.toml --strategy canary");
  await typed("aether app promote");
  await typed("aether app complete");
  expect(await served()).toBe("1.1.0");
  const [, commit] = /commit (\w+)/.exec(await says("aether backup create")) ?? [];
  expect(await says("aether backup drill")).toMatch(/came back unchanged/);
  await typed("aether logs my-service.0");
  await typed("aether app rollback");
  expect(await served()).toBe("1.0.0");
  expect(await says(`aether backup restore ${commit} --yes`)).toMatch(/release "1.0.0" → "1.1.0"/);
  expect(await served()).toBe("1.1.0");
  await typed("aether app status --watch");
  expect(await says("aether app scale my-service --instances 5")).toBe("my-service is scaled to 5: 5 ready");
  async function restartUnderLoad(): Promise<void> {
    const restart = { isOver: false };
    const restarted = typed("aether workload restart my-service").finally(() => (restart.isOver = true));
    while (!restart.isOver) expect((await fetch(url, { method: "POST" })).status).toBe(200);
    await restarted;
  }
  await restartUnderLoad();
  expect(await says("aether events")).toContain("PlacementRestartOrdered");
  await typed("aether app scale my-service --instances 1");
  await restartUnderLoad();
  expect(await says("aether workload show my-service")).toMatch(/^workload +my-service-r5$/m);
  expect(await typed("aether __complete workload my")).toEqual([
    "my-app/my-service",
    "my-app/my-service-r5",
    "my-service",
    "my-service-r5",
  ]);
  expect(JSON.parse(await says("aether service show my-service -o json"))).toMatchObject({
    dnsName: "my-service.service.aether",
  });
});

it("a release that does not start is taken back, with its last words", { timeout: 200_000 }, async () => {
  await build("1.2.0", 'console.error("no price list"); process.exit(3)');
  expect(await says("aether deploy target/blueprint.toml --strategy canary", 1)).toMatch(
    /crashed twice: .*3\n {2}\| no price list/,
  );
});

it("the log of a first release that has failed is the service's", { timeout: 200_000 }, async () => {
  const service = 'name = "dud"\ncommand = "echo no license; exit 3"\ninstances = 1\ncpu = 0.05\nrestart.delay = "0s"';
  writeFileSync(join(shell.folder, "dud.toml"), `name = "dud"\n[[services]]\n${service}\n`);
  await typed("aether deploy dud.toml", 1);
  expect(await says("aether logs dud 2>&1")).toMatch(/dud-r1, which was rolled back.*no license/s);
});

it.each([
  ['command = ["no-such-program"]', /program: 3 nodes[^]*hint: install what is missing/],
  ['command = "sleep 9"\nmemory = "1000GiB"', /memory: 3 nodes[^]*hint: no node has that much memory/],
])("a release that no node can run fails at once, and holds up no other: %s", { timeout: 100_000 }, async (keys, said) => {
  writeFileSync(join(shell.folder, "never.toml"), `name = "never"\n[[services]]\n${keys}\n`);
  expect(await says("aether deploy never.toml", 1)).toMatch(said);
});

it(
  "a service that answers only to its own host passes its check, and a failed check's answer is shown",
  { timeout: 200_000 },
  async () => {
    const server = `require("http").createServer((q, a) => a.writeHead(q.headers.host === "shop.example.test" ? 200 : 400)
    .end("bad host " + q.headers.host)).listen(process.env.PORT)`;
    const write = (more: string): void =>
      writeFileSync(
        join(shell.folder, "picky.toml"),
        `name = "picky"\ndeployment = { strategy = "immediate", healthy_for = "0s" }\n[[services]]\ncpu = 0.05\nrestart.delay = "0s"
      command = ["node", "-e", ${JSON.stringify(server)}]\nroutes = [{ host = "shop.example.test" }]
      health = { path = "/up", interval = "200ms", ${more} }`,
      );
    write('grace = "1m"');
    await typed("aether deploy picky.toml");
    write('grace = "1s", failures = 1000, headers.Host = "other"');
    expect(await says("aether deploy picky.toml --detach")).toMatch(/release 2 of picky/);
    const shown = () => says("aether app status picky.2");
    await expect
      .poll(shown, { timeout: 100_000, interval: 2_000 })
      .toContain("the request was answered with 400: bad host other");
  },
);
