import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { tryRepository } from "./try-repository.ts";

const configuration = { volume_backup: { repository: "sftp:backup@store.example.com:/srv/backups" } };
const tryWith = (answer: unknown) =>
  tryRepository({ call: async () => answer } as unknown as Api, configuration, () => undefined);

it("says that a server works, and one that was not tried does not pass for such a one", async () => {
  expect(await tryWith({ checkedBy: "n1", fault: null })).toBe(
    "sftp:backup@store.example.com:/srv/backups works, tried from n1\n",
  );
  expect(await tryWith({ checkedBy: null, fault: null })).toContain("note: the cluster could not try sftp:");
  expect(await tryWith({ checkedBy: null, fault: null, lacksSftp: "n1" })).toBe(
    "note: sftp:backup@store.example.com:/srv/backups was not tried, because n1 has no sftp; install the OpenSSH client there\n",
  );
});
