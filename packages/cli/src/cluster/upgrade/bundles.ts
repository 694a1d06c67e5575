/** Where the bundle of an upgrade comes from: a file, a URL, this installation, or a member that holds it. */
import { createReadStream, createWriteStream, mkdtempSync, rmSync } from "node:fs";
import { rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import { releaseIdPattern } from "@aether/core/internal/cluster/upgrade/release-id";
import { version as ownVersion } from "@aether/node/internal/base/process/version";
import { bundleBytesMax, unpack } from "@aether/node/internal/cluster/upgrade/archive";
import { hashFile } from "@aether/system/internal/hash-file";
import { processors } from "../../base/bundle/bundle-files.ts";
import { gatherBundleParts, isOwnProcessor, makeBundle, ownRelease } from "../../base/bundle/bundle.ts";
import type { MemberView } from "../../base/members/members.ts";
import type { Connection } from "../../base/context/connection.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { download } from "./download.ts";

export interface Archive {
  readonly file: string;
  readonly sha256: string;
  readonly bytes: number;
}

export interface Bundle {
  readonly release: AetherRelease;
  /** Made or fetched when a member first needs it. */
  readonly archive: () => Promise<Archive>;
  /** Its parts may have to be downloaded, because it is for another platform than this computer's. */
  readonly needsRegistry?: boolean;
}

const whereFrom = "the version that you want makes one with: aether cloud bundle FILE";

export class Bundles {
  readonly #connection: Connection;
  readonly #env: Shell["env"];
  readonly #report: (text: string) => void;
  #scratch: string | undefined;
  #files = 0;

  constructor(connection: Connection, env: Shell["env"], report: (text: string) => void) {
    this.#connection = connection;
    this.#env = env;
    this.#report = report;
  }

  /** A value of --to. A version may stand for several bundles, one for each platform. */
  async named(text: string, members: readonly MemberView[]): Promise<readonly Bundle[]> {
    const version = text.replace(/^v/i, "");
    if (releaseIdPattern.test(version) && !/\.t?gz$/i.test(text)) return this.ofVersion(version, members);
    if (!/^[a-z][a-z0-9+]*:\/\//i.test(text)) return [await this.#ofFile(resolve(text), text)];
    const file = this.#newPath();
    await download(text, file, this.#env, this.#report);
    return [await this.#ofFile(file, "the download")];
  }

  /** The bundles of this command's own installation, that for this computer first. */
  own(): readonly Bundle[] {
    const ordered = processors.toSorted((a, b) => Number(isOwnProcessor(b)) - Number(isOwnProcessor(a)));
    return ordered.map((arch) => {
      const archive = this.#lazyArchive(async (file) => {
        const parts = await gatherBundleParts(arch, { env: this.#env, report: this.#report });
        this.#report("packing the bundle");
        await makeBundle(file, 1, parts);
      });
      return { release: ownRelease(arch), archive, needsRegistry: !isOwnProcessor(arch) };
    });
  }

  /** `wanted`: a version, or the id of one build. Of several builds of a version the first is taken: this command's own, else a staged one. */
  ofVersion(wanted: string, members: readonly MemberView[]): readonly Bundle[] {
    const own = wanted.startsWith(ownVersion) ? this.own() : [];
    const staged = members.flatMap((member) => (member.release?.staged ?? []).map((release) => this.#heldBy(member, release)));
    const running = members.flatMap((member) =>
      member.release === undefined ? [] : [this.#heldBy(member, member.release.running)],
    );
    const held = [...staged, ...running];
    // What a member holds needs no download.
    const candidates = [...own, ...held].toSorted((a, b) => Number(a.needsRegistry === true) - Number(b.needsRegistry === true));
    const found = candidates.filter(({ release }) => release.id === wanted || release.version === wanted);
    if (found.length > 0) return found.filter(({ release }) => release.id === found[0]?.release.id);
    const versions = [...new Set([ownVersion, ...held.map(({ release }) => release.version)])].join(", ");
    const message = `${wanted} is neither the version of this command nor held by a member; at hand: ${versions}`;
    throw new Failure(exit.notFound, message, "name its bundle, as a file or a URL: aether cluster upgrade --to FILE");
  }

  #heldBy({ name, address }: MemberView, release: AetherRelease): Bundle {
    const fetch = async (file: string): Promise<void> => {
      this.#report(`fetching ${release.version} from ${name}`);
      const bytes = await this.#connection.member(address ?? "").bytes(apiPaths.bundles.download(release.id));
      await pipeline(bytes, createWriteStream(file)).catch((error: Error) => {
        throw new Failure(exit.failed, `${release.version} was not fetched from ${name}: ${error.message}`, "run this again");
      });
    };
    return { release, archive: this.#lazyArchive(fetch) };
  }

  async #ofFile(file: string, name: string): Promise<Bundle> {
    const found = await stat(file).catch(() => null);
    if (found === null) throw new Failure(exit.notFound, `there is no file ${name}`, whereFrom);
    const refuse = (why: string): never => {
      throw new Failure(exit.rejected, `${name} is no bundle of Aether: ${why}`, whereFrom);
    };
    if (!found.isFile()) refuse("it is not a file");
    if (found.size > bundleBytesMax) refuse(`it has more than ${bundleBytesMax >> 20} MiB`);
    this.#report(`verifying ${name}`);
    const folder = this.#newPath();
    const archive = await describeArchive(file);
    // It is unpacked only to verify it and to learn its release.
    const release = await unpack(createReadStream(file, { highWaterMark: 1 << 20 }), folder).catch((error: Error) =>
      refuse(error.message),
    );
    await rm(folder, { recursive: true });
    return { release, archive: () => Promise.resolve(archive) };
  }

  /** An archive whose file `make` writes on first use, and only once. */
  #lazyArchive(make: (file: string) => Promise<void>): Bundle["archive"] {
    let made: Promise<Archive> | undefined;
    return () => {
      const file = this.#newPath();
      return (made ??= make(file).then(() => describeArchive(file)));
    };
  }

  /** A new path in a temporary folder, which is removed when the command exits. */
  #newPath(): string {
    if (this.#scratch === undefined) {
      const scratch = (this.#scratch = mkdtempSync(join(tmpdir(), "aether-upgrade-")));
      process.once("exit", () => rmSync(scratch, { recursive: true, force: true, maxRetries: 3 }));
      // A signal would otherwise end the process without the "exit" event.
      for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(exit.interrupted));
    }
    return join(this.#scratch, `bundle-${++this.#files}`);
  }
}

const describeArchive = async (file: string): Promise<Archive> => ({
  file,
  sha256: await hashFile(file),
  bytes: (await stat(file)).size,
});
