/** A host to which a role is pushed over ssh. Its methods reject with a PushFault, or with the CloudFailure of a login. */
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import type { Logins } from "@aether/cloud/internal/hosts/logins";
import { blobOf, type BlobRef } from "@aether/core/internal/bundles/format/role-index";
import { toHost, type Host } from "@aether/core/internal/config/hosts-settings";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { lastWords, plainLines } from "@aether/system/internal/start-program";
import type { LauncherEvent, LauncherResult } from "../../agent/bundles/launcher/events.ts";
import { listContents } from "../../agent/bundles/launcher/store.ts";
import { blobEntry, folderInDepot, indexEntry, signatureEntry } from "../../host/role-bundle/layout.ts";
import type { BundleSource } from "../../host/role-bundle/source.ts";
import { verifiedBlob } from "../../host/role-bundle/verified.ts";
import { padding, tarEnd, tarHeader } from "../../host/tar.ts";
import { PushFault } from "./fault.ts";
import {
  cleanScript,
  factsScript,
  joinScript,
  launchScript,
  receiveScript,
  unpackScript,
  type Invitation,
  type Launch,
} from "./scripts.ts";

/** The values of each word that `factsScript` prints. */
export type HostFacts = (
  word: "system" | "architecture" | "installed" | "cluster" | "node" | "bundle" | "stored" | "uploaded",
) => readonly string[];

const again = "do the same again, it goes on";

export class RemoteHost {
  readonly #logins: Logins;
  readonly #host: Host;
  readonly login: string;

  constructor(logins: Logins, login: string) {
    this.#logins = logins;
    this.login = login;
    this.#host = { ...toHost({ address: login }, 0), login };
  }

  async readFacts(): Promise<HostFacts> {
    const lines = plainLines(await this.#run("look at the host", factsScript));
    return (word) => lines.flatMap((line) => (line.startsWith(`${word} `) ? line.slice(word.length + 1) : []));
  }

  /** Resolves with the bytes of the blobs that the host lacked. */
  async send(source: BundleSource, facts: HostFacts, report: (text: string) => void): Promise<number> {
    const stored = new Set(facts("stored"));
    const uploaded = new Set(facts("uploaded"));
    const blobs = listContents(source.index)
      .filter(({ digest }) => !stored.has(digest.slice(7)))
      .map(blobOf)
      .filter(({ digest }) => !uploaded.has(digest.slice(7)));
    const total = blobs.reduce((sum, { bytes }) => sum + bytes, 0);
    const archive = Readable.from(
      uploadBytes(source, blobs, (bytes) => report(`sending ${bytesText(total)}: ${Math.floor((10 * bytes) / total) * 10} %`)),
    );
    // When the depot fails, the host only sees its input end.
    await this.#run("receive the role bundle", receiveScript, archive).catch((error: unknown) => {
      throw archive.errored instanceof Error && archive.errored.name !== "AbortError" ? archive.errored : error;
    });
    await this.#follow("unpack the launcher", unpackScript(source.index.launcher));
    return total;
  }

  async launch(launch: Launch, onEvent: (event: LauncherEvent) => void): Promise<LauncherResult> {
    let result: LauncherResult | undefined;
    await this.#follow("run the launcher", launchScript(launch), (value) => {
      const event = value as LauncherEvent;
      if (event.type === "ended") result = event;
      else onEvent(event);
    }).catch((error: unknown) => {
      if (result === undefined) throw error;
    });
    if (result === undefined) throw new PushFault("failed", "the launcher ended without a result", again);
    return result;
  }

  /** Resolves with the node's name. */
  async join(invitation: Invitation | null, timeoutMs: number): Promise<string> {
    let name = "";
    await this.#follow("join the cluster", joinScript(invitation, timeoutMs), (value) => {
      if ("name" in value) name = String(value.name);
    });
    return name;
  }

  clean = (): Promise<string> => this.#run("remove the upload", cleanScript);

  #run(what: string, script: string, input?: Readable): Promise<string> {
    return this.#logins.run(this.#host, what, script, input);
  }

  /** For a script that may take long, and prints JSON lines. ssh notices a host that has died. */
  async #follow(what: string, script: string, onValue: (value: object) => void = () => {}): Promise<void> {
    const program = await this.#logins.start(this.#host, script);
    program.child.stdin.end();
    for await (const line of createInterface({ input: program.child.stdout })) {
      const value = parseJson(line);
      if (isRecord(value)) onValue(value);
    }
    const ended = await program.ended;
    if (ended.code !== 0) throw new PushFault("failed", `${what} on ${this.#host.name}: ${lastWords(ended)}`, again);
  }
}

async function* uploadBytes(source: BundleSource, blobs: readonly BlobRef[], onBytes: (sent: number) => void) {
  const folder = folderInDepot("", source.index);
  const texts = source.signatures.map((text, at) => [signatureEntry(at), Buffer.from(text)] as const);
  for (const [name, bytes] of [[indexEntry, source.indexBytes] as const, ...texts])
    yield Buffer.concat([tarHeader({ name: `${folder}/${name}`, size: bytes.length }), bytes, padding(bytes.length)]);
  let sent = 0;
  for (const blob of blobs) {
    yield tarHeader({ name: blobEntry(blob), size: blob.bytes });
    for await (const chunk of verifiedBlob(source, blob)) {
      onBytes((sent += chunk.length));
      yield chunk;
    }
    yield padding(blob.bytes);
  }
  yield tarEnd;
}
