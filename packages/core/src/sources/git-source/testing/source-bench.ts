/** A cluster of rows with the git source "fleet", whose commits are texts. */
import { hash } from "node:crypto";
import type { Command, Rejection } from "../../../kernel/command.ts";
import type { Identity } from "../../../kernel/event.ts";
import type { World } from "../../../kernel/world.ts";
import type { Done } from "../../../testing/rules-bench.ts";
import { ApplyBench } from "../../testing/apply-bench.ts";
import { objectsIn, type Texts } from "../../testing/files.ts";
import type { CommitAnswer } from "../apply-commit.ts";
import { ApplyGitCommit, SetGitSource } from "../commands.ts";
import { GitVolumesAtStake } from "../events.ts";
import { showSource, type GitSourceShown } from "../show.ts";
import type { SourceSpec } from "../spec.ts";
import { actorOf, gitSources, type GitSource } from "../state.ts";

export const plainSpec: SourceSpec = {
  url: "https://git.example.org/ops/fleet.git",
  ref: "main",
  paths: ["."],
  intervalMs: 60_000,
  prune: true,
  drift: "refuse",
};

export const sourceIn = (world: World): GitSource => world.get(gitSources, "fleet") as GitSource;

/** What the leader would submit now, and as whom. */
export function commitCommand(world: World, subject: string, texts: Texts, more: object = {}): readonly [Command, Identity] {
  const { revision, base, spec } = sourceIn(world).row;
  const actor = actorOf("fleet", spec);
  const commit = { id: hash("sha1", subject), subject, author: "Ada", signer: null };
  const read = { objects: objectsIn(texts, world, actor), secrets: [], pins: [], notes: [], uploads: [] };
  return [ApplyGitCommit.of("fleet", { revision, base, commit, descends: true, ...read, ...more }), actor];
}

/** The type of the commit's event, the first fault, the refusal's reason, or "nothing". */
export function outcomeOf(done: Done | Rejection): string {
  if ("rejected" in done) return done.reason;
  const last = done.events.findLast(({ type }) => type !== GitVolumesAtStake.type);
  return last?.type ?? (done.answer as CommitAnswer | undefined)?.faults?.[0]?.message ?? "nothing";
}

export class SourceBench extends ApplyBench {
  set(settings: Partial<SourceSpec> = {}, as?: Identity): Done | Rejection {
    return this.try(SetGitSource.of("fleet", { spec: { ...plainSpec, ...settings } }), as);
  }

  commit(subject: string, texts: Texts, more: object = {}): string {
    return outcomeOf(this.try(...commitCommand(this.world, subject, texts, more)));
  }

  get shown(): GitSourceShown {
    return showSource(this.world, sourceIn(this.world), this.now);
  }
}
