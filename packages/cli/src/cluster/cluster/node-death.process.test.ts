import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { Operator } from "../../testing/operator.ts";
import { copyWithScaledTimes } from "../../testing/scaled-times.ts";

const fixtures = join(import.meta.dirname, "../../../../../fixtures");
const patiently = { timeout: 120_000, interval: 250 };
const get = (url: string | null): Promise<string> =>
  fetch(url ?? "").then(
    (answer) => answer.text(),
    () => "gone",
  );

it("kill -9 of a member moves its workload while a second terminal watches", { timeout: 300_000 }, async () => {
  const operator = new Operator("local", readFileSync(join(fixtures, "clusters/start.toml"), "utf8"));
  onTestFinished(() => operator.dispose(), 60_000);
  operator.command = copyWithScaledTimes(join(operator.folder, "scaled"), 0.5);
  const hello = () => operator.json<WorkloadShown>("workload", "show", "hello");
  expect(await operator.bootstrap()).toMatchObject({ code: 0 });
  expect(await operator.run("run", join(fixtures, "workloads/hello.toml"))).toMatchObject({ code: 0 });
  const watch = operator.begin(["workload", "list", "--watch"]);
  onTestFinished(() => void watch.process.kill());
  await expect.poll(() => watch.stdout(), patiently).toContain("hello");
  const { node, address } = await hello();
  expect(await get(address)).toContain(`on ${node}`);

  const { members } = await operator.json<{ members: { name: string; pid: number }[] }>("cluster", "status");
  process.kill(members.find(({ name }) => name === node)!.pid, "SIGKILL");
  await expect.poll(() => watch.stdout(), patiently).toMatch(new RegExp(`hello +running .* (?!${node})n\\d`));
  await expect.poll(async () => get((await hello()).address), patiently).toMatch(new RegExp(`on (?!${node})n\\d`));
  await expect.poll(() => get(address), patiently).not.toContain(`on ${node}`);
  const events = async () => (await operator.run("events", "-o", "json")).stdout;
  await expect.poll(events, patiently).toContain("its daemons are gone");

  expect(await operator.json("cluster", "start")).toMatchObject({ started: [node], agents: [node] });
  await expect.poll(events, patiently).toContain("FenceClosed");
});
