import { expect, it } from "vitest";
import { parseBlueprint } from "./parse.ts";

const top = 'name = "shop"\nenvironment = { MODE = "live" }\n';
const services = '[[services]]\nname = "api"\ncommand = "api"\n[[services]]\nname = "front"\ncommand = "front"\nuses = ["api"]\n';
const job = (keys: string, name = "task"): string => `[[jobs]]\nname = "${name}"\ncommand = "task"\n${keys}\n`;
const parse = (text: string, stage?: string) =>
  parseBlueprint(top + services + text, { env: {}, isFile: () => false, readText: () => "" }, { stage });

it("a job gets the application's environment and what its stage says", () => {
  const stage = '[stages.test]\nenvironment.MODE = "test"\njobs.task.timeout = "1m"';
  expect(parse(job('before = ["api"]\ntimeout = "5m"') + stage, "test")).toMatchObject({
    ok: {
      jobs: [
        { name: "task", before: ["api"], workload: { file: { type: "job", timeout: 60_000, environment: { MODE: "test" } } } },
      ],
    },
  });
});

it.each([
  [job(""), "jobs.0.before", /nothing says when task runs/],
  [job('before = ["api"]\nschedule = "@daily"'), "jobs.0.before", /has a schedule as well/],
  [job('before = ["apj"]'), "jobs.0.before", /has no service apj/],
  [job('schedule = "@daily"', "api"), "jobs.0.name", /is taken/],
  [job('schedule = "@daily"', "api-r2"), "jobs.0.name", /is taken/],
  [job('schedule = "@daily"\ntype = "daemon"'), "jobs.0.type", /is a job/],
  [job('before = ["api"]\nuses = ["front"]'), "jobs.0.uses", /uses front, which waits for task/],
  [job('before = ["front"]\nuses = ["api"]') + job('before = ["api"]', "late"), "jobs.0.uses", /the later job late/],
  ['timeout = "5m"', "services.1.timeout", /a service has no time limit/],
])("refuses %s", (text, key, message) => {
  expect(parse(text)).toMatchObject({ errors: [{ key, message: expect.stringMatching(message) }] });
});
