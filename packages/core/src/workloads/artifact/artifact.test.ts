import { describe, expect, it } from "vitest";
import { memberOf, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { DeleteArtifact, ExpireArtifact, TagArtifact } from "./commands.ts";
import { findArtifacts } from "./find.ts";
import { shortDigest, tagOfFile } from "./names.ts";
import { artifactBackup } from "./restore.ts";
import { artifacts } from "./state.ts";

const a = `sha256:${"a".repeat(64)}`;
const b = `sha256:${"b".repeat(64)}`;
const n1 = memberOf("n1");

function upload(bench: RulesBench, digest: string, version: string, { temporary = false, tookMs = 1 } = {}) {
  const tag = { name: "web", version, file: "web.jar", temporary };
  const command = TagArtifact.of(digest, { bytes: 5, tag, by: "operator:ops", heldAt: bench.now });
  bench.now += tookMs;
  return bench.outcome(command, n1);
}

function find(bench: RulesBench, reference: string): string {
  const found = findArtifacts(bench.world, reference, { name: "ops", role: "operator" });
  return "rejected" in found ? found.reason : found[0].digest;
}

it.each([
  ["my-service-1.2.0.jar", "my-service", "1.2.0"],
  ["log4j-core-2.0-SNAPSHOT.JAR", "log4j-core", "2.0-SNAPSHOT"],
  ["node-v24.1.0-linux-x64.tar.xz", "node", "24.1.0-linux-x64"],
  ["vmlinuz-6.1.0-18-amd64", "vmlinuz", "6.1.0-18-amd64"],
  ["tool_1.2.3", "tool", "1.2.3"],
  ["build-2026-12-25.oci.tar", "build", "2026-12-25"],
  ["debian-13-generic-amd64.qcow2", "debian-13-generic-amd64", undefined],
  ["agent-x86_64", "agent-x86_64", undefined],
  ["Café menu (1).sh", "Cafe-menu-1", undefined],
  [".profile", "profile", undefined],
  ["服务.jar", "file", undefined],
])("%s is %s, version %s", (file, name, version) => expect(tagOfFile(file)).toEqual({ name, version }));

describe("artifacts", () => {
  it("never change the content of a version", () => {
    const bench = readyCluster(1);
    expect([upload(bench, a, "1"), upload(bench, a, "1"), upload(bench, b, "1")]).toEqual([["ArtifactTagged"], [], "conflict"]);
  });

  it("are not recorded when their bytes may have been collected meanwhile", () => {
    expect(upload(readyCluster(1), a, "1", { tookMs: 61_000 })).toBe("deadline");
  });

  it("are found by name, version or digest; a run's upload does not become the newest", () => {
    const bench = readyCluster(1);
    upload(bench, a, "1");
    upload(bench, b, shortDigest(b), { temporary: true });
    expect(find(bench, "web")).toBe(a);
    upload(bench, b, "2");
    expect(["web", "web:1", a, "B".repeat(12), "web:3"].map((text) => find(bench, text))).toEqual([b, a, a, b, "not_found"]);
  });

  it("end with their last version", () => {
    const bench = readyCluster(1);
    for (const version of ["1", "2"]) upload(bench, a, version);
    expect(bench.try(DeleteArtifact.of(a, { tag: "web:1" }))).toMatchObject({ answer: { left: ["web:2"] } });
    bench.try(DeleteArtifact.of(a, { tag: "web:2" }));
    expect(bench.world.count(artifacts)).toBe(0);
  });

  it("expire after a day, if only runs uploaded them", () => {
    const bench = readyCluster(1);
    upload(bench, a, shortDigest(a));
    for (const digest of [a, b]) upload(bench, digest, shortDigest(digest), { temporary: true });
    const expire = () => [a, b].map((digest) => bench.outcome(ExpireArtifact.of(digest, {}), n1));
    expect(expire()).toEqual([[], []]);
    bench.now += 2 * 86_400_000;
    expect(expire()).toEqual([[], ["ArtifactUntagged"]]);
  });

  it("are not restored over a version that has other content by now", () => {
    const then = readyCluster(1);
    const now = readyCluster(1);
    upload(then, a, "1");
    upload(now, b, "1");
    expect(artifactBackup.check?.(now.world, then.world, new Set([a]))?.hint).toBe("first: aether artifact remove web:1");
  });
});
