import { DeleteArtifact, TagArtifact } from "@aether/core/internal/workloads/artifact/commands";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { artifactsInBackups } from "@aether/node/artifacts/backed-up";
import { BackedUp } from "@aether/store/internal/backup/testing/backed-up";
import { Repository } from "@aether/store/internal/git/repository";
import { expect, it, onTestFinished } from "vitest";

it("artifactsInBackups gives sizes by digest, also of what only an older backup names", async () => {
  const cluster = await BackedUp.start();
  onTestFinished(() => cluster.end());
  const digest = `sha256:${"a".repeat(64)}`;
  const tag = { name: "web", version: "1", file: "web.jar", temporary: false };
  await cluster.ask(TagArtifact.of(digest, { bytes: 5, tag, by: "operator:ops", heldAt: cluster.member.now }), memberOf("n1"));
  await cluster.writer.backup("asked for");
  await cluster.ask(DeleteArtifact.of(digest, { tag: "web:1" }));
  await cluster.writer.backup("asked for");
  const repository = await Repository.open(cluster.dir);
  expect(await artifactsInBackups(repository, new AbortController().signal)).toEqual(new Map([[digest, 5]]));
});
