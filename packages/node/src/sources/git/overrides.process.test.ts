/** With the real `git` and `sops`: a commit undoes a person's act or a rollback only if it changes that thing in git. */
import { GenerationBegun } from "@aether/core/internal/cluster/generation/events";
import { generationId } from "@aether/core/internal/cluster/generation/state";
import { deploymentsOf } from "@aether/core/internal/delivery/deployment/state";
import { blueprintText, workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { clusterId } from "@aether/core/internal/testing/rules-bench";
import { RemoveSecret, SetSecret } from "@aether/core/internal/workloads/secret/commands";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { describe, expect, it } from "vitest";
import { Leader, sealPlainly } from "./testing/leader.ts";
import { encryptWithSops, hasSops } from "./testing/upstream.ts";

const key = await generateX25519Identity();
const recipient = await identityToRecipient(key);

function approve(leader: Leader): Promise<string> {
  leader.must({ type: "ApproveGitCommit", id: "fleet", digest: leader.shown.waiting?.digest });
  return leader.sync();
}

describe("a release that was rolled back", { timeout: 120_000 }, () => {
  const blueprint = blueprintText("shop", 'artifact = "./serve"', "web");

  it("is held through other commits, and tried again when its file or its code changes", async () => {
    const leader = new Leader();
    const releases = () => deploymentsOf(leader.world, "web").length;
    const rollBack = () => leader.must({ type: "RollBackDeployment", id: `web.${releases()}` });
    leader.apply([GenerationBegun.of(generationId, { generation: 1, clusterId })]);
    await leader.push("one", { "live/shop.toml": blueprint, "live/serve": "#!/bin/sh\n" });
    rollBack();
    await leader.push("a readme", { "README.md": "Hello", "live/other.toml": workloadText() });
    leader.repository = leader.open();
    expect(await leader.push("another leader", { "README.md": "Hello again" })).toMatch(
      /^failed: release 1 of web was rolled back/,
    );
    expect([releases(), leader.shown.held.length, leader.specOf("other")?.replicas]).toEqual([1, 1, 1]);

    expect(await leader.push("a comment", { "live/shop.toml": `${blueprint}# again\n` })).toBe("applied a comment");
    rollBack();
    expect(await leader.push("new code", { "live/serve": "#!/bin/sh\nexit\n" })).toBe("applied new code");
    expect([releases(), leader.shown.held]).toEqual([3, []]);

    rollBack();
    leader.upstream.git("commit", "-q", "--amend", "-m", "rewritten");
    leader.repository = leader.open();
    await leader.sync();
    expect(leader.shown.waiting?.reasons[1]).toMatch(
      /^it applies application shop again, although release 3 of web was rolled back/,
    );
  });
});

describe.skipIf(!hasSops)("a secret that a person has changed", { timeout: 120_000 }, () => {
  function following() {
    const leader = new Leader({ ageKey: "${secrets:aether-git/age}" });
    leader.secrets.set("${secrets:aether-git/age}", key);
    const push = (subject: string, text: string) =>
      leader.push(subject, { "live/db.sops.yaml": encryptWithSops(text, recipient, leader.folder) });
    const setByHand = (sealed: ReturnType<typeof sealPlainly>) => leader.must(SetSecret.of("password", { sealed }));
    return { leader, push, setByHand, stored: () => sealedAt(leader.world, "password") };
  }

  it("keeps its value until its value in git changes, however the file is encrypted again", async () => {
    const { leader, push, setByHand, stored } = following();
    await push("one", "password: leaked\nuser: ann");
    setByHand(sealPlainly("rotated"));
    await leader.push("a readme", { "README.md": "Hello" });
    await push("another value", "password: leaked\nuser: bob");
    expect([stored(), sealedAt(leader.world, "user")]).toEqual([sealPlainly("rotated"), sealPlainly("bob")]);
    expect(leader.shown.applied?.plan.notes).toEqual([
      "secret password, which ops has set, stays so until its value in git changes",
    ]);

    leader.configure({ ageKey: "${secrets:aether-git/age}", prune: false });
    leader.must(RemoveSecret.of("password", { force: false }));
    await leader.sync();
    expect(stored()).toBeUndefined();
    await push("a new password", "password: new\nuser: bob");
    expect([stored(), leader.shown.applied?.plan.notes]).toEqual([sealPlainly("new"), [expect.stringContaining("overwrites")]]);
  });

  it("is overwritten only after an approval, if git had no value for it or the cluster cannot compare it", async () => {
    const { leader, push, setByHand, stored } = following();
    const waits = "waiting: it overwrites secret password, which ops has set";
    setByHand(sealPlainly("mine"));
    expect([await push("one", "password: theirs"), stored()]).toEqual([waits, sealPlainly("mine")]);
    await approve(leader);
    expect(stored()).toEqual(sealPlainly("theirs"));

    setByHand({ ...sealPlainly("of another cluster"), keyId: "1".repeat(16) });
    expect(await leader.push("a readme", { "README.md": "Hello" })).toBe(waits);
  });

  it("is not set by a SOPS file of another name, and the commit says so", async () => {
    const { leader } = following();
    await leader.push("one", { "live/web.toml": workloadText(), "live/secrets.enc.yaml": "", "live/notes.md": "" });
    expect(leader.shown.applied?.plan.notes).toEqual([expect.stringContaining("live/secrets.enc.yaml sets no secrets")]);
  });

  it("never becomes ciphertext that was encrypted twice", async () => {
    const inner = "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]";
    expect(await following().push("one", `password: "${inner}"`)).toContain("the secret password is encrypted twice");
  });
});
