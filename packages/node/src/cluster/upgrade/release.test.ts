import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { makeLog } from "../../base/process/log.ts";
import type { PeerStatus } from "../member/peer-status.ts";
import { releaseOfMost } from "./follow.ts";
import { validateActivation, MemberReleases } from "./member-releases.ts";
import { uploadFile } from "./upload.ts";

const someRelease = {
  id: "1.0.0",
  version: "1.0.0",
  node: "24.0.0",
  platform: "linux-x64",
  levels: { oldest: 1, newest: 1 },
  nodeOptions: [],
};

describe("a member that is asked to restart for an upgrade", () => {
  const leader = { node: "n2", member: 2, address: "n2:7400" };
  const statuses = (member: number, more: Partial<PeerStatus> = {}) =>
    ({ member, node: `n${member}`, voters: [1, 2, 3], applied: 5_000, leader, ...more }) as PeerStatus;
  const refusal = (...all: [PeerStatus, ...PeerStatus[]]) => validateActivation(someRelease, all)?.reason;

  it("does so only while a quorum stands without it", () => {
    expect(refusal(statuses(1), statuses(2), statuses(3))).toBeUndefined();
    const instead = [[], [statuses(3, { applied: 10 })], [statuses(3, { leader: null })], [statuses(4)], [statuses(2)]];
    for (const third of instead) expect(refusal(statuses(1), statuses(2), ...third)).toBe("quorum_at_risk");
  });

  it("does so as the only voter, and as one of two while the other is there", () => {
    expect(refusal(statuses(1, { voters: [1] }))).toBeUndefined();
    expect([refusal(statuses(1, { voters: [1, 2] }), statuses(2)), refusal(statuses(1, { voters: [1, 2] }))]).toEqual([
      undefined,
      "quorum_at_risk",
    ]);
  });

  it("waits for another one that has announced the same", () => {
    expect(refusal(statuses(1), statuses(2), statuses(3, { upgrading: true }))).toBe("not_ready");
  });

  it("refuses a release that cannot read the log", () => {
    expect(refusal(statuses(1, { clusterLevel: 2 }), statuses(2), statuses(3))).toBe("feature_level");
  });
});

it("an upload takes no part twice or out of order, and is not unpacked with another digest", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "aether-upload-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const releases = new MemberReleases(
    dataDir,
    makeLog(
      () => undefined,
      () => new Date(0),
    ),
  );
  const sha256 = "0".repeat(64);
  const send = (offset: number, text: string) => releases.receive({ sha256, offset, bytes: Buffer.from(text) });
  const answers = await Promise.all([send(0, "abc"), send(0, "abc"), send(9, "x"), send(3, "de")]);
  expect(answers).toEqual([3, 3, 3, 5].map((received) => ({ received })));
  expect(readFileSync(uploadFile(releases.folder, sha256), "utf8")).toBe("abcde");
  expect(await releases.stage("9.0.0", sha256)).toMatchObject({ reason: "not_found" });
  expect(await send(5, "f")).toEqual({ received: 0 });
});

it("a new node follows the release of most members, and of two the newer", () => {
  const among = (...ids: (string | null)[]) =>
    releaseOfMost(ids.map((id) => (id === null ? {} : { selected: { id, platform: "linux-x64" } })));
  expect([among("0.3.0", null, null), among("0.3.0", "0.2.0", "0.2.0"), among("0.9.0", "0.10.0"), among()]).toEqual([
    null,
    "0.2.0",
    "0.10.0",
    null,
  ]);
});
