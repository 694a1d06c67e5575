/** `aether apply` and `aether export` on a real cluster of one member. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Operator } from "../../testing/operator.ts";

const example = readFileSync(join(import.meta.dirname, "../../../../../fixtures/fleet/lab.toml"), "utf8");
const operator = new Operator(
  "fleet",
  '[cluster]\nname = "fleet"\nsize = 1\n\n[cloud]\nprovider = "local"\n\n[members]\nentrances = false\n',
);
const folder = join(operator.folder, "fleet");
mkdirSync(folder);

async function aether(line: string, code = 0): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
  return ended.stdout + ended.stderr;
}
function write(name: string, text: string | Buffer): string {
  writeFileSync(join(operator.folder, name), text);
  return join(operator.folder, name);
}

beforeAll(() => aether(`cluster bootstrap --config ${operator.file}`), 200_000);
afterAll(async () => {
  await operator.run("cluster", "destroy", "--yes", "--volumes");
  await operator.dispose();
}, 120_000);

describe("fleet files", { timeout: 180_000 }, () => {
  it("are refused with file and line, by the command and by the cluster", async () => {
    const typo = write("typo.toml", '[classes.a]\n\nprofil = "x"\n');
    expect(await aether(`apply ${typo}`, 2)).toContain(`${typo}:3:1: profil is not known here\n    did you mean profile?`);
    const file = write("fleet/lab.toml", example);
    expect(await aether(`apply ${folder}`, 4)).toContain(`${file}:14:30: there is no artifact debian:12`);
  });

  it("are applied as they were reviewed, and a consent to wipe is asked for", async () => {
    await aether(`artifact upload ${write("debian-12.img", "a system")}`);
    const plan = await aether(`apply ${folder} --dry-run`);
    expect(plan).toContain('+ class worker\n    profile = "debian"\n');
    expect(await aether(`apply ${folder}`, 4)).toMatch(/you consent .* enrollment-rule lab\n.*no terminal/);
    const revision = /--revision (\w+)/.exec(plan)?.[1];
    write("fleet/more.json", Buffer.from('\uFEFF{"classes":\r\n{"spare":{}}}', "utf16le"));
    expect(await aether(`apply ${folder} --revision ${revision}`, 4)).toContain("the cluster or the files have changed");
    expect(await aether(`apply ${folder}/lab.toml --revision ${revision}`)).toContain("applied 11 changes");
    expect(await aether("fleet list profile")).toMatch(/debian +0 +image +debian:12 \(\w{12}\) +ssd +lab/);
    expect(await aether("fleet show disk-policy ssd")).toMatch(/used by +profile debian\n[^]*wipe.others = "keep"/);
    expect(await aether("pool show batch")).toContain("cpu 2,");
  });

  it("come back from export and from a backup", async () => {
    const exported = write("exported.toml", await aether("export"));
    const { commit } = await operator.json<{ commit: string }>("backup", "trigger");
    expect(await aether(`apply ${write("none.toml", "[classes]")} --prune --yes`)).toContain("- network lab\n");
    await aether(`backup restore ${commit} --yes`);
    expect(await aether("fleet enrollment list")).toMatch(/^lab .* paused /m);
    expect(await aether(`apply ${exported} --prune --yes`)).toMatch(
      /^~ enrollment-rule lab: its automatic .*\napplied 1 change /,
    );
  });

  it("with a host deployment start a rollout, which an agent that does not own its host refuses", async () => {
    expect(await aether("rollout status workers")).toContain("nothing starts by itself");
    // The only member cannot be spared for a reboot.
    const system = 'system = { driver = "packages", packages = { curl = "8.0-1" } }';
    const file = write("hosts.toml", `[host_deployments.all]\nactivation = "switch"\n${system}`);
    expect(await aether(`apply ${file}`, 4)).toMatch(/a rollout of all starts.*add --yes/s);
    expect(await aether(`apply ${file} --yes`)).toMatch(/a rollout of all starts: .* 1 node .*cannot be rolled back\n/);
    expect(await aether("rollout status all --watch", 1)).toMatch(
      /has stopped, and what failed is unchanged: 0 of 1 node done; n1: /,
    );
    expect(await aether("node pin n1 --reason old")).toBe("n1 is pinned to the system that it runs\n");
    expect(await aether("node show n1")).toMatch(/^system +unknown \(host deployment all\)\nrollout +pinned by \S+: old/m);
    await aether(`apply ${join(operator.folder, "exported.toml")} --prune --yes`);
    expect(await aether("node unpin n1")).toBe("n1 is not pinned any more\n");
  });

  it("may stand beside the cluster's own file", async () => {
    write("fleet/cluster.toml", `${readFileSync(operator.file, "utf8")}\n[backup]\ninterval = "7m"\n`);
    expect(await aether(`apply ${folder}`, 4)).toContain("this changes 1 key of fleet");
    expect(await operator.json("apply", folder, "--yes")).toMatchObject({
      changed: true,
      changes: [{ noun: "class", name: "spare", action: "add" }],
      cluster: { name: "fleet", changes: [{ key: "backup.interval" }] },
    });
    expect(await aether(`apply ${folder}`)).toMatch(/^fleet has all that .* says\nno changes in 12 objects/);
    expect(readFileSync(write("fleet/cluster.toml", await aether("cluster export")), "utf8")).toContain('interval = "7m"');
    expect(await aether(`apply ${folder}`)).toMatch(/^fleet has all that .* says\nno changes in 12 objects/);
  });
});
