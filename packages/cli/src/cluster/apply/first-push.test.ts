import { expect, it } from "vitest";
import { refused } from "../../base/terminal/failure.ts";
import type { Applying } from "./applying.ts";
import { tryChangedRemote } from "./first-push.ts";

const remote = "https://git.example.com/backup.git";
const newRemote = { changes: [{ key: "backup.remote" }], renewed: [] };

interface Member {
  /** Its refusal of the push. */
  readonly refusal?: Parameters<typeof refused>[0];
  /** The remotes that it still names before it has taken the new one. */
  readonly earlier?: (string | null)[];
  readonly enabled?: boolean;
}

async function apply(done: Parameters<typeof tryChangedRemote>[1], member: Member = {}, inFile: string | null = remote) {
  const { refusal, earlier = [], enabled = true } = member;
  const calls: string[] = [];
  async function call(method: string, path: string) {
    calls.push(`${method} ${path.split("?")[0]}`);
    if (path.endsWith("/push") && refusal !== undefined) throw refused(refusal);
    return { schedule: { enabled, remote: earlier.length > 0 ? earlier.shift() : remote } };
  }
  const applying = {
    plan: { settings: { backup: { remote: inFile } } },
    connection: { api: { call } },
    withinMs: 5_000,
    inform: () => undefined,
  };
  return { warning: await tryChangedRemote(applying as unknown as Applying, done), calls };
}

it("a remote that refuses the push gets a warning with the cause and the next step", async () => {
  const refusal = { reason: "forbidden", message: `${remote} did not take it: (401)`, hint: "look at remote_token" } as const;
  expect((await apply(newRemote, { refusal })).warning).toBe(
    `warning: backups do not reach the remote: ${remote} did not take it: (401)\n` +
      "hint: look at remote_token\n" +
      "      correct [backup] in the file and apply it again, or correct the remote and run: aether backup push\n",
  );
});

it("a push that outlasts the wait is not called a failure", async () => {
  const refusal = { reason: "ambiguous", message: "may or may not have been done", hint: "read back first" } as const;
  expect((await apply(newRemote, { refusal })).warning).toMatch(/^warning: no push .* has ended yet.*aether backup push\n$/s);
});

it("the push waits until the member has taken the new remote, and has a backup to send", async () => {
  expect(await apply(newRemote, { earlier: [null] })).toEqual({
    warning: "",
    calls: ["GET /v1/backups", "GET /v1/backups", "POST /v1/backups", "POST /v1/backups/push"],
  });
});

it("a new token is tried too", async () => {
  expect((await apply({ changes: [], renewed: ["n1"] })).calls).toContain("POST /v1/backups/push");
});

it("no backup is made in a cluster whose backups are switched off", async () => {
  expect((await apply(newRemote, { enabled: false })).calls).not.toContain("POST /v1/backups");
});

it("nothing is asked if the remote is unchanged, or is taken out of the file", async () => {
  expect((await apply({ changes: [{ key: "history.keep" }], renewed: [] })).calls).toEqual([]);
  expect((await apply(newRemote, {}, null)).calls).toEqual([]);
});
