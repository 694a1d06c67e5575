/** `aether diff`, `apply` and `export` of all kinds, and owners, on a real cluster of one member with its agent. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../base/terminal/failure.ts";
import { Operator } from "../testing/operator.ts";

const operator = new Operator(
  "files",
  '[cluster]\nname = "files"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n',
);
const live = join(operator.folder, "live");
const exported = join(operator.folder, "exported");
mkdirSync(live);

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
  return ended.stdout + ended.stderr;
}
function write(name: string, text: string): string {
  writeFileSync(join(live, name), text);
  return join(live, name);
}
const small = 'cpu = 0.1\nmemory = "64MiB"\n';

beforeAll(() => aether(`cluster bootstrap ${operator.file}`), 300_000);
afterAll(async () => {
  await operator.run("cluster", "destroy", "--yes", "--volumes");
  await operator.dispose();
}, 200_000);

describe("a folder of all kinds", { timeout: 400_000 }, () => {
  write("run.sh", "exec sleep 600\n");
  write("web.toml", `artifact = "./run.sh"\ncommand = ["sh", "run.sh"]\nenvironment = { TOKEN = "hush" }\n${small}`);
  write("shop.toml", `name = "shop"\n[[services]]\ncommand = ["sleep", "600"]\n${small}[deployment]\nhealthy_for = "0s"\n`);
  write(
    "fleet.toml",
    '[pools.batch]\n[tenants.team]\nmemory = "1GiB"\n[fencing.n1]\nlevels = []\n[alert_rules.cpu]\nenabled = false\n',
  );

  it("is refused as a whole for one object, at its line, before anything is uploaded", async () => {
    const wrong = write("wrong.toml", "\n[entrances.a9]\n");
    expect(await aether(`apply ${live}`, exit.rejected)).toContain(`${wrong}:2:12: entrance a9: there is no node a9`);
    rmSync(wrong);
    expect(await operator.json("artifact", "list")).toMatchObject({ artifacts: [] });
  });

  it("is shown with what would wait, and applied in one entry as it was reviewed", async () => {
    const huge = write("huge.toml", 'command = ["sleep", "1"]\nmemory = "900TiB"\n');
    const shown = await aether(`diff ${live} --owner ci`, exit.differs);
    expect(shown).toMatch(/^\+ tenant team\n {4}memory = "1GiB"\n[^]*^\+ application shop: deploys release 1 of shop\n/m);
    expect(shown).toMatch(/^huge would wait: 0 of 1 instance would find a node; memory: 1 node short by/m);
    rmSync(huge);
    await aether(`apply ${live} --owner ci --revision ${/--revision (\w+)/.exec(shown)?.[1]}`, exit.rejected);
    const access = join(operator.folder, "ci.pem");
    await aether(`operator add ci --role viewer --file ${access}`);
    await aether(`context import ${access} --name viewer`);
    await aether("context use files");
    await aether(`apply ${live} --owner ci --context viewer`, exit.rejected);
    const reviewed = await operator.run("diff", live, "--owner", "ci", "--context", "viewer", "-o", "json");
    const plan = JSON.parse(reviewed.stdout) as { revision: string };
    expect(plan).toMatchObject({ differs: true, changes: { length: 6 }, fit: { instances: 2, waiting: [] } });
    expect(await aether(`apply ${live} --owner ci --revision ${plan.revision}`)).toMatch(
      /^applied 6 changes .*\nweb is running[^]*release 1 of shop is complete/m,
    );
    expect(await aether(`diff ${live} --owner ci --prune`)).toBe("no changes in 6 objects\n");
  });

  it("comes back as files that change nothing", async () => {
    await aether(`export --to ${exported}`);
    expect(readdirSync(exported).join(" ")).toBe(
      "alert-rules.toml application-shop.toml cluster.toml fencing.toml fleet.toml passwords tenants.toml workload-web.toml",
    );
    expect(await aether(`diff ${exported}`)).toBe("no changes in 6 objects\n");
    expect(readFileSync(join(exported, "passwords/workload-web.env"), "utf8")).toBe('TOKEN="hush"\n');
    expect(await aether("export application/shop")).toBe(readFileSync(join(exported, "application-shop.toml"), "utf8"));
    expect(await aether("export")).toBe("[pools.batch]\n");
    await aether(`export --to ${exported}`, exit.rejected);
    writeFileSync(join(exported, "cluster.toml"), `${readFileSync(operator.file, "utf8")}[backup]\ninterval = "7m"\n`);
    expect(await aether(`diff ${exported}`, exit.differs)).toMatch(/^~ cluster files\n {4}backup.interval: .* -> 7m/);
  });

  it("belongs to its owner, who alone changes and prunes it", async () => {
    expect(await aether("tenant set team --instances 3", exit.rejected)).toContain("tenant team belongs to the owner ci");
    await aether(`apply ${live} --owner ci --drift record`);
    await aether("tenant set team --instances 3");
    expect(await aether("fleet owner list --drifted")).toMatch(/^tenant\/team +ci +record +admin /m);
    rmSync(join(live, "web.toml"));
    expect(await aether(`apply ${live} --owner ci --prune`, exit.rejected)).toMatch(
      /instances: 3 -> \(none\)[^]*this removes workload web/,
    );
    expect(await operator.json("apply", live, "--owner", "ci", "--prune", "--yes")).toMatchObject({
      changed: true,
      changes: [
        { noun: "tenant", action: "change" },
        { noun: "workload", name: "web", action: "remove" },
      ],
    });
  });

  it("keeps its owners in a backup", async () => {
    const { commit } = await operator.json<{ commit: string }>("backup", "create");
    await aether("fleet owner remove pool/batch --yes");
    expect(await aether("fleet owner list")).not.toContain("pool/batch");
    await aether(`backup restore ${commit} --yes`);
    expect(await aether("fleet owner list")).toMatch(/^pool\/batch +ci +record /m);
  });
});

describe("data at stake", { timeout: 400_000 }, () => {
  const folder = join(operator.folder, "stateful");
  mkdirSync(folder);
  /** It notes who has first run with the volume. */
  const keys = (writer: string): string => `command = "test -f data/by || echo ${writer} > data/by; exec sleep 600"\n${small}`;
  const volume = (name: string): string => `name = "${name}"\npath = "data"\nsize = "8MiB"\n`;
  function workload(volumeName: string): string {
    writeFileSync(join(folder, "db.toml"), `${keys(volumeName)}[[volumes]]\n${volume(volumeName)}`);
    return join(folder, "db.toml");
  }
  function blueprint(name: string, volumeKeys = ""): string {
    const service = `[[services]]\nname = "pg"\n${keys(name)}[[services.volumes]]\n${volume("data")}${volumeKeys}`;
    writeFileSync(join(operator.folder, `${name}.toml`), `name = "${name}"\n[deployment]\nhealthy_for = "0s"\n${service}`);
    return join(operator.folder, `${name}.toml`);
  }
  async function expectWriter(name: string, writer: string): Promise<void> {
    const read = async (): Promise<string> => (await operator.run("exec", name, "--", "cat", "data/by")).stdout;
    await expect.poll(read, { timeout: 30_000 }).toBe(writer);
  }
  /** Once the node has measured the volume, its usage stands before its size. */
  const leftUnused = (id: string) => new RegExp(`volume ${id} is left unused, with its data \\(.*8 MiB on n1, no backup\\)`);

  it("a renamed volume waits for a consent that names it, and so does the restore that takes that back", async () => {
    await aether(`run ${workload("data")}`);
    const { commit } = await operator.json<{ commit: string }>("backup", "create");
    const renamed = workload("pgdata");
    expect(await aether(`run ${renamed} --dry-run`)).toMatch(leftUnused("db.0.data"));
    expect(await aether(`run ${renamed}`, exit.rejected)).toContain("add --confirm-volume db.0.data");
    await expectWriter("db", "data\n");
    await aether(`run ${renamed} --confirm-volume db.0.data`);
    await expectWriter("db", "pgdata\n");
    const restore = `backup restore ${commit} --only workload/db --yes`;
    expect(await aether(restore, exit.rejected)).toMatch(leftUnused("db.0.pgdata"));
    await aether(`${restore} --confirm-volume db.0.pgdata`);
    await expectWriter("db", "data\n");
    await aether("volume remove db.0.pgdata --yes");
  });

  it("scaling says what starts empty, and --yes does not prune a workload with data", async () => {
    expect(await aether("workload scale db --instances 2")).toContain("volume db.1.data starts empty");
    await aether(`apply ${workload("data")} --owner stateful`);
    writeFileSync(join(folder, "db.toml"), "[classes]\n");
    const prune = `apply ${folder} --owner stateful --prune --yes`;
    expect(await aether(prune, exit.rejected)).toMatch(leftUnused("db.0.data"));
    await aether(`${prune} --confirm-volume db.0.data,db.1.data`);
  });

  it("a removed application's data goes to another only by name", async () => {
    await aether(`deploy ${blueprint("one")}`);
    expect(await aether("app remove one --yes")).toMatch(leftUnused("one/pg.0.data"));
    expect(await aether(`deploy ${blueprint("two")} --dry-run`)).toMatch(/pg starts with an empty volume.*from = "one\/pg"/);
    const taking = blueprint("two", 'from = "one/pg"\n');
    const handedOver = "volume one/pg.0.data goes with its data from application one to application two";
    expect(await aether(`deploy ${taking} --dry-run`)).toContain(handedOver);
    await aether(`deploy ${taking}`);
    await expectWriter("pg", "one\n");
  });
});
