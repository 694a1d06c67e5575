import { awaitsApprovalText } from "@aether/core/internal/sources/git-source/state";
import { serveGit } from "@aether/store/internal/git/testing/git-server";
import { afterAll, expect, it } from "vitest";
import { reportStatus, statusUrl } from "./forge.ts";
import { FakeForge } from "./testing/fake-forge.ts";

const fake = new FakeForge("planted-token");
const server = await serveGit("/nonexistent", { tls: true, before: fake.take });
afterAll(() => server.close());

type Status = Parameters<typeof reportStatus>[1];
const report = (
  type: "github" | "gitlab" | "forgejo",
  state: Status["state"],
  token = "planted-token\n",
  ca: string | undefined = server.ca,
) =>
  reportStatus(
    { forge: { type, url: `${server.url}ops/fleet`, token: "" }, ca },
    { commit: type, state, description: "" },
    "aether/home/fleet",
    {
      lookUp: () => Promise.resolve(token),
      signal: new AbortController().signal,
    },
  );

it.each([
  ["github", "pending pending success failure error"],
  ["gitlab", "running success failed canceled"],
  ["forgejo", "pending pending success failure warning"],
] as const)("%s takes every state, also twice", async (type, expected) => {
  for (const state of ["pending", "pending", "success", "failure", "superseded"] as const)
    expect(await report(type, state)).toEqual({ isDone: true, fault: "" });
  expect([fake.statesOf(type).join(" "), fake.received.at(-1)?.context]).toEqual([expected, "aether/home/fleet"]);
});

it.each([
  ["main", "main"],
  ["HEAD", undefined],
])("GitLab shows that a commit of %s no longer waits for approval, in the pipeline of %s", async (ref, expected) => {
  const source = { forge: { type: "gitlab", url: `${server.url}ops/fleet`, token: "" }, ca: server.ca, ref } as const;
  const call = { lookUp: () => Promise.resolve("planted-token"), signal: new AbortController().signal };
  for (const description of [awaitsApprovalText, "Applied"])
    await reportStatus(source, { commit: ref, state: "pending", description }, "aether/home/fleet", call);
  expect([fake.statesOf(ref), fake.descriptions.get(ref), fake.refs.get(ref)]).toEqual([
    ["pending", "running"],
    "Applied",
    expected,
  ]);
});

it.each([
  ["tools/gitlab/ops/fleet", "", ["success"]],
  ["tools/gitlab/ops/other", expect.stringContaining("404"), []],
])("GitLab is found below a path, for the project at %s", async (path, fault, states) => {
  const source = { forge: { type: "gitlab", url: `${server.url}${path}`, token: "" }, ca: server.ca } as const;
  const call = { lookUp: () => Promise.resolve("planted-token"), signal: new AbortController().signal };
  const commit = path.replaceAll("/", "");
  const reported = await reportStatus(source, { commit, state: "success", description: "" }, "aether/home/fleet", call);
  expect([reported, fake.statesOf(commit)]).toEqual([{ isDone: true, fault }, states]);
});

it.each([
  ["tools/gitlab/ops/fleet", ["/tools/gitlab/api/v4/projects/ops%2Ffleet/statuses/1"]],
  ["tools/gitlab/ops/infra/other", ["/tools/gitlab/api/v4/projects/ops%2Finfra%2Fother/statuses/1"]],
  ["wiki/ops/fleet", []],
])("for the project at %s, no other program of the host gets the token", async (path, paths) => {
  const source = { forge: { type: "gitlab", url: `${server.url}${path}`, token: "" }, ca: server.ca } as const;
  const call = { lookUp: () => Promise.resolve("planted-token"), signal: new AbortController().signal };
  fake.pathsWithToken.length = 0;
  await reportStatus(source, { commit: "1", state: "success", description: "" }, "aether/home/fleet", call);
  expect(fake.pathsWithToken).toEqual(paths);
});

it("a refused token is tried again, and no fault repeats it", async () => {
  expect(await report("github", "success", "planted-other")).toEqual({
    isDone: false,
    fault: expect.stringMatching(/^(?!.*planted).*401/),
  });
  expect(await report("github", "success", "planted\0token")).toEqual({
    isDone: false,
    fault: expect.not.stringContaining("planted"),
  });
});

it.each([
  ["github", "https://github.com/ops/fleet.git", "https://api.github.com/repos/ops/fleet"],
  ["gitlab", "https://gitlab.com/ops/infra/fleet/", "https://gitlab.com/api/v4/projects/ops%2Finfra%2Ffleet"],
  ["forgejo", "https://example.org:3000/code/ops/fleet", "https://example.org:3000/code/api/v1/repos/ops/fleet"],
] as const)("%s at %s has its API at %s", (type, url, api) => expect(statusUrl({ type, url }, "1")).toBe(`${api}/statuses/1`));
