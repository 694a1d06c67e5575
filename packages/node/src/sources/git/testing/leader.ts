/** The leader's work for the source "fleet": a real repository on one side, and the rules on the other. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { SourceBench, sourceIn } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { ArtifactTagged } from "@aether/core/internal/workloads/artifact/events";
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { expect, onTestFinished } from "vitest";
import { digestOfFile } from "../../../agent/workloads/artifacts/folder.ts";
import { Repository } from "../repository.ts";
import { Upstream } from "./upstream.ts";

const { signal } = new AbortController();

export const sealPlainly = (value: string | Uint8Array) => ({
  keyId: "0".repeat(16),
  data: Buffer.from(value).toString("hex").padEnd(40, "="),
});

/** Make it inside a test, whose end removes its folder. */
export class Leader extends SourceBench {
  readonly folder = mkdtempSync(join(tmpdir(), "aether git "));
  readonly upstream: Upstream;
  readonly secrets = new Map<string, string>();
  readonly stored: string[] = [];
  /** The digit of which every tag's digest is made. */
  tag = "1";
  /** Those of every image, or why the registry does not tell. */
  imageSettings: ImageSettings | Error = { processors: [], ports: [], volumes: [] };
  repository = this.open();

  constructor(settings: Partial<SourceSpec> = {}, ...flags: readonly string[]) {
    super();
    onTestFinished(() => rmSync(this.folder, { recursive: true }));
    this.upstream = new Upstream(join(this.folder, "fleet"), ...flags);
    this.configure(settings);
  }

  configure(settings: Partial<SourceSpec>): void {
    expect(this.set({ url: this.upstream.url, paths: ["live"], ...settings })).not.toHaveProperty("rejected");
  }

  /** That of a new leader, which has no copy. */
  open(copy = "copy"): Repository {
    rmSync(join(this.folder, copy), { recursive: true, force: true });
    return new Repository(join(this.folder, copy), {
      world: this.world,
      clock: () => this.now,
      submit: async (command, actor = memberOf("n1")) => {
        const done = this.try(command, actor);
        return "rejected" in done
          ? { ok: false, rejection: done, leader: 1 }
          : { ok: true, index: 1, version: 1, changed: true, replayed: false, answer: done.answer };
      },
      lookUp: async (text) => this.secrets.get(text) ?? Promise.reject(new Error(`there is no ${text}`)),
      seal: async (_path, value) => sealPlainly(value),
      resolveImage: async (name) => `${name.replace(/:\w+$/, "")}@sha256:${this.tag.repeat(64)}`,
      readImageSettings: async () =>
        this.imageSettings instanceof Error ? Promise.reject(this.imageSettings) : this.imageSettings,
      storeArtifact: async (path, digest) => {
        expect(await digestOfFile(path)).toBe(digest);
        this.stored.push(basename(path));
        this.apply([
          ArtifactTagged.of(digest, {
            name: "file",
            version: digest.slice(7, 19),
            file: basename(path),
            temporary: true,
            uploaded: 1,
            by: "x",
            bytes: 1,
          }),
        ]);
      },
    });
  }

  /** "applied SUBJECT", or the state with its reason. */
  async sync(): Promise<string> {
    await this.repository.sync(sourceIn(this.world), true, signal);
    const { state, reason, applied } = this.shown;
    return state === "progressing" ? `applied ${applied?.commit.subject}` : `${state}: ${reason}`;
  }

  push(...commit: Parameters<Upstream["commit"]>): Promise<string> {
    this.upstream.commit(...commit);
    return this.sync();
  }

  specOf = (name: string) => this.world.get(workloads, name)?.row.spec;
}
