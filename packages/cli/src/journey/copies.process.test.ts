/**
 * The journey's part about copies: production, staging and a preview of the guestbook, from one blueprint and side by side. It has a cluster
 * of its own, with one instance of each service. The steps build on each other.
 */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../base/terminal/failure.ts";
import { send } from "../delivery/deploy/testing/load.ts";
import { canRunGuestbook } from "./testing/guestbook.ts";
import { Journey } from "./testing/journey.ts";

const patiently = { timeout: 90_000, interval: 500 };
const step = { timeout: 300_000 };

let journey: Journey;
let entrance: URL;

async function request(application: string, body?: string): Promise<string> {
  const headers = { host: `${application}.localhost`, "content-type": "application/x-www-form-urlencoded" };
  const method = body === undefined ? "GET" : "POST";
  const response = await send({ host: entrance.hostname, port: entrance.port, method, path: "/api/entries", headers }, body);
  const answer = await text(response);
  if ((response.statusCode ?? 500) >= 300) throw new Error(`${method} at ${application}: ${response.statusCode} ${answer}`);
  return answer;
}

const readEntries = async (application: string): Promise<readonly string[]> => JSON.parse(await request(application)) as string[];

/** Signs a new guestbook, and gives the signature, which shows the application's key. */
async function signFirst(application: string, entry: string): Promise<string> {
  await expect.poll(() => readEntries(application), patiently).toEqual([]);
  return (JSON.parse(await request(application, `text=${entry}`)) as { signature: string }).signature;
}

describe.skipIf(!canRunGuestbook)("copies of the guestbook", () => {
  beforeAll(async () => {
    journey = new Journey();
    await journey.begin();
    await journey.moveEntrances();
    entrance = new URL(await journey.entranceOf("n1"));
    journey.editFile("blueprint.toml", /^instances = 2\n/gm, "");
    journey.editFile("blueprint.toml", /^cpu = 0\.\d$/gm, "cpu = 0.1");
    journey.editFile("blueprint.toml", '"guestbook.localhost"', '"${env:app.name}.localhost"');
    appendFileSync(journey.blueprint, '\n[stages.production]\n\n[stages.test]\n\n[stages.staging]\nname = "guestbook-staging"\n');
  }, step.timeout);
  afterAll(() => journey.operator.dispose(), 60_000);

  it("staging gets neither production's secrets nor its place without consent", step, async () => {
    journey.editFile("blueprint.toml", /^/, 'generated_secrets = ["guestbook/db", "guestbook/key"]\n');
    await journey.deploy("--stage production --wait");
    const refusal = await journey.deploy("--stage staging", exit.rejected);
    expect(refusal).toContain("guestbook-staging would share the secret guestbook/db with guestbook");
    expect(refusal).toContain("--confirm-copy secret:guestbook/db --confirm-copy secret:guestbook/key");
    expect(await journey.deploy("--stage test --replace", exit.rejected)).toMatch(/stage production, and the stage test/);
    const applied = await journey.operator.run("apply", journey.blueprint, "--stage", "test", "--yes");
    expect(applied.stderr).toContain("add --yes --confirm-copy stage:production:test");
  });

  it("a row that is written to production or staging never appears in the other", step, async () => {
    journey.editFile("blueprint.toml", /guestbook\/(?=db|key)/g, "${env:app.name}/");
    await journey.deploy("--stage staging --wait");
    expect(await signFirst("guestbook", "hello")).not.toBe(await signFirst("guestbook-staging", "hello"));
    await request("guestbook", "text=order");
    await request("guestbook-staging", "text=trial");
    expect((await readEntries("guestbook")).toSorted()).toEqual(["hello", "order"]);
    expect((await readEntries("guestbook-staging")).toSorted()).toEqual(["hello", "trial"]);
  });

  it("the database's service is renamed, with its data", step, async () => {
    journey.editFile("blueprint.toml", 'name = "db"', 'name = "postgres"\nrenamed_from = "db"');
    journey.editFile("blueprint.toml", /(?<=uses = \["|\$\{services:)db\b/g, "postgres");
    await journey.deploy("--stage production --wait");
    expect(await journey.aether("app show guestbook")).toContain("postgres");
    await expect.poll(async () => (await readEntries("guestbook")).toSorted(), patiently).toEqual(["hello", "order"]);
    expect((await readEntries("guestbook-staging")).toSorted()).toEqual(["hello", "trial"]);
  });

  it("a preview goes at the end of its lifetime, with its volume and its secrets", step, async () => {
    await journey.aether("app remove guestbook-staging --yes");
    const plan = await journey.deploy("--name guestbook-pr-12 --lifetime 3d --wait");
    expect(plan).toMatch(/deleted with it: the volume \w+\/data.* the secret guestbook-pr-12\/db/);
    await signFirst("guestbook-pr-12", "draft");
    expect(await journey.aether("app list")).toContain("EXPIRES");
    const listAll = async (): Promise<string> => {
      const lists = await Promise.all(["app", "volume", "secret"].map((noun) => journey.aether(`${noun} list -o json`)));
      return lists.join("");
    };
    expect(await journey.aether("volume list -o json")).toContain("pr-12");

    await journey.deploy("--name guestbook-pr-12 --lifetime 2s");
    await expect.poll(listAll, { ...patiently, interval: 2_000 }).not.toContain("pr-12");
    expect((await readEntries("guestbook")).toSorted()).toEqual(["hello", "order"]);
    expect(await journey.aether("volume list -o json")).toContain("guestbook-staging");
  });

  it("a git source deploys a branch under another name, and nothing else of it", step, async () => {
    const repository = new Upstream(join(journey.operator.folder, "worker"));
    const workload = 'command = ["sleep", "600"]\ncpu = 0.1\nmemory = "32MiB"\n';
    repository.commit("A worker", {
      "blueprint.toml": `name = "worker"\n[deployment]\nhealthy_for = "1s"\n[[services]]\n${workload}environment = { COPY = "\${env:app.name}" }`,
      "queue.toml": workload,
      "secrets.sops.yaml": "these would be production's",
    });
    await journey.aether(`git add ${repository.folder} --app-name worker-next`);
    await expect.poll(() => journey.aether("git status"), patiently).toContain("queue.toml is left out");
    const printName = async () => (await journey.operator.run("exec", "worker-next/worker", "--", "printenv", "COPY")).stdout;
    await expect.poll(printName, patiently).toBe("worker-next\n");
    expect(await journey.aether("workload list")).not.toContain("queue");
    await journey.aether(`diff ${join(repository.folder, "blueprint.toml")} --name worker-next --owner git:worker`);
  });
});
