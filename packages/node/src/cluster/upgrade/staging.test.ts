/** What a node starts in order to stage a release. Loading a member's program takes longer than all the rest. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { describe, expect, it, onTestFinished } from "vitest";
import { trustInView } from "@aether/core/internal/identity/signature/trust";
import { AgentPrograms } from "./agent-programs.ts";
import { AgentReleaseFolder } from "./agent-releases.ts";
import { ReleaseFolder } from "./folder.ts";
import { identifyRelease, ownPlatform } from "./identify.ts";
import { preserve } from "./staging.ts";
import { tarStream } from "./tar-stream.ts";

const nodeScript = `#!/bin/sh\nexec '${process.execPath}' "$@"\n`;

/** Its programs note each of their starts. */
function machine() {
  const root = mkdtempSync(join(tmpdir(), "aether-staging-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const startsFile = join(root, "starts");
  writeFileSync(startsFile, "");
  const program = (name: string): string =>
    `process.getBuiltinModule("fs").appendFileSync(${JSON.stringify(startsFile)}, "${name}\\n");`;
  const release = identifyRelease(Buffer.from(program("member")), process.versions.node, ownPlatform);
  return { root, program, release, folder: new ReleaseFolder(root), starts: () => readFileSync(startsFile, "utf8") };
}

describe("the copy of a running member's release", () => {
  function installed(logModule = "") {
    const made = machine();
    const { root, program } = made;
    const files = { node: join(root, "node"), daemon: join(root, "aetherd.js"), root };
    writeFileSync(files.node, nodeScript);
    writeFileSync(files.daemon, program("member"));
    for (const name of ["classic-level", "msgpackr-extract"]) {
      const folder = join(root, "node_modules", name);
      mkdirSync(folder, { recursive: true });
      writeFileSync(join(folder, "package.json"), "{}");
      writeFileSync(join(folder, "index.js"), program(name) + logModule);
    }
    return { ...made, files };
  }

  it("loads the log's module, and not the program that runs already", async () => {
    const { folder, release, files, starts } = installed();
    await preserve(folder, release, files);
    expect(await folder.find(release.id)).toEqual(release);
    expect(starts()).toBe("classic-level\n");
  });

  it("is refused if that module does not load", async () => {
    const { folder, release, files } = installed('throw new Error("no native build");');
    await expect(preserve(folder, release, files)).rejects.toThrow("does not start on this machine: Error: no native build");
    expect(await folder.list()).toEqual([]);
  });

  it("is refused if the program was overwritten in place", async () => {
    const { folder, release, files, program } = installed();
    writeFileSync(files.daemon, program("another member"));
    await expect(preserve(folder, release, files)).rejects.toThrow(`no longer that of ${release.id}`);
    expect(await folder.list()).toEqual([]);
  });
});

describe("an agent that stages a release", () => {
  async function stage({ root, folder, release, program }: ReturnType<typeof machine>, agentProgram: string): Promise<void> {
    const texts = {
      "bin/node": nodeScript,
      "aetherd.js": program("member"),
      "aetherd-agent.js": agentProgram,
      "release.json": JSON.stringify(release),
    };
    const files = Object.entries(texts).map(([name, text]) => ({
      name: `aether/${name}`,
      from: Buffer.from(text),
      executable: true,
    }));
    const archive = join(root, "bundle.tar.gz");
    writeFileSync(archive, gzipSync(await buffer(tarStream(files))));
    const releases = new AgentReleaseFolder(new AgentPrograms(folder, "0.1.0", { id: "0.1.0", line: [process.execPath] }));
    await releases.stage({ release: release.id, bundles: [], allowOlder: false, withinMs: 60_000 }, archive, trustInView({}));
  }

  it("loads its agent, and not its member", async () => {
    const made = machine();
    await stage(made, made.program("agent"));
    expect(await made.folder.find(made.release.id)).toEqual(made.release);
    expect(made.starts()).toBe("agent\n");
  });

  it("refuses one whose agent does not load, before any restart", async () => {
    const made = machine();
    await expect(stage(made, 'throw new Error("a broken agent");')).rejects.toThrow(
      "does not start on this machine: Error: a broken",
    );
    expect(await made.folder.list()).toEqual([]);
  });
});
