/**
 * What a running daemon does with releases: it receives, stages and activates them, one thing at a time. To stage a release is to unpack
 * and test it in the data folder. To activate it is to record a trial, which begins when the daemon restarts. `admit` rejects a release
 * that must not run for lack of a trusted signature.
 */
import { rm } from "node:fs/promises";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { MemberRelease, AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import { checkFeatureLevel } from "@aether/core/internal/cluster/upgrade/versions";
import { hashFile } from "@aether/system/internal/hash-file";
import type { Log } from "../../base/process/log.ts";
import type { PeerStatus } from "../member/peer-status.ts";
import { nothingSelected, ReleaseFolder, type Selection, type Trial } from "./folder.ts";
import { ownProgram } from "./program.ts";
import type { AdmitRelease } from "./release-trust.ts";
import { spareRefusal } from "./may-restart.ts";
import { testMember } from "./self-test.ts";
import { preserve, replaceByBundle } from "./staging.ts";
import { isOnTrial } from "./trial-process.ts";
import { lackOfRoom, receivePart, uploadFile, type Part } from "./upload.ts";

export class MemberReleases {
  readonly folder: ReleaseFolder;
  readonly running: AetherRelease = ownProgram().release;
  readonly #log: Log;
  #selection: Selection = nothingSelected;
  #staged: readonly AetherRelease[] = [];
  #upgrading = isOnTrial();
  #hasTriedToSelectRunning = false;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(dataDir: string, log: Log) {
    this.folder = new ReleaseFolder(dataDir);
    this.#log = log;
  }

  async load(): Promise<void> {
    this.#selection = await this.folder.selection();
    this.#staged = await this.folder.list();
  }

  status(): MemberRelease {
    const { previous, failed } = this.#selection;
    const uptimeMs = Math.round(performance.now());
    return { running: this.running, staged: this.#staged, previous, upgrading: this.#upgrading, failed, uptimeMs };
  }

  /** What this member tells the other members about its release. */
  notes(): Pick<PeerStatus, "uptimeMs" | "upgrading" | "selected"> {
    const { id, platform } = this.running;
    const { uptimeMs, upgrading } = this.status();
    return { uptimeMs, upgrading, ...(this.#selection.current === id ? { selected: { id, platform } } : {}) };
  }

  /**
   * A member whose installation happens to be the release that others were upgraded to selects it too, once: otherwise the next package
   * would change it without a trial.
   */
  heard(others: readonly Pick<PeerStatus, "selected">[]): void {
    if (this.#hasTriedToSelectRunning || this.#selection.current !== null) return;
    if (!others.some(({ selected }) => selected?.id === this.running.id)) return;
    this.#hasTriedToSelectRunning = true;
    void this.#inTurn(async () => {
      const full = await lackOfRoom(this.folder);
      if (full !== null) return full;
      await this.folder.select({ ...this.#selection, current: await this.#preserveRunning() });
      await this.load();
      return null;
    }).then((refusal) => refusal !== null && this.#log.warn("release-not-selected", { why: refusal.message }));
  }

  /** Whether the folder has the release now. The running one is copied there when somebody asks for it. */
  async holds(id: string): Promise<boolean> {
    if (id === this.running.id && (await this.folder.find(id)) === null)
      await this.#inTurn(async () => (await lackOfRoom(this.folder)) ?? this.#preserveRunning());
    return (await this.folder.find(id)) !== null;
  }

  receive(part: Part): Promise<{ readonly received: number } | Rejection> {
    return this.#inTurn(() => receivePart(this.folder, part));
  }

  /**
   * Stages the bundle from the file that `findArtifact` gives, or else as `receive` has stored it. Then removes the releases that are no
   * longer needed. The upload is deleted either way.
   */
  stage(
    id: string,
    sha256: string,
    admit?: AdmitRelease,
    findArtifact?: () => Promise<string | null>,
  ): Promise<AetherRelease | Rejection> {
    return this.#inTurn(async () => {
      const upload = uploadFile(this.folder, sha256);
      try {
        const alreadyStaged = await this.#findUsable(id, admit);
        const artifact = alreadyStaged === null ? await findArtifact?.() : null;
        const archive = artifact ?? upload;
        const isWhole = alreadyStaged !== null || (await hashFile(archive).catch(() => "")) === sha256;
        if (!isWhole) return reject("not_found", "the bundle has not arrived whole", "run this again: it is sent again");
        const release = alreadyStaged ?? (await replaceByBundle(this.folder, archive, id, testMember, admit));
        await this.#preserveRunning(release);
        await this.folder.keepOnly([id, this.running.id, this.#selection.current, this.#selection.previous]);
        await this.load();
        this.#log.info("release-staged", { release: id });
        return release;
      } finally {
        await rm(upload, { force: true });
      }
    });
  }

  /** Null when the trial is on disk: the caller restarts the daemon. `gather` gives this member's peer status, then the others'. */
  activate(
    trial: Omit<Trial, "supervisor">,
    gather: () => Promise<readonly [PeerStatus, ...PeerStatus[]]>,
    admit: AdmitRelease,
  ): Promise<Rejection | null> {
    return this.#inTurn(async () => {
      if (trial.id === this.running.id) return reject("stale", `${trial.id} runs here already`, "");
      const release = await this.folder.find(trial.id);
      if (release === null)
        return reject("not_found", `${trial.id} is not staged here`, "run the upgrade again: it is sent again");
      // It may have been staged before there were signers. What ran here last stays the way back, signed or not.
      const isWayBack = trial.back && trial.id === this.#selection.previous;
      if (!isWayBack) await admit(this.folder.folderOf(trial.id), trial.id);
      const current = await this.#preserveRunning(release);
      // Set before the other members are asked: if two members activate at once, at least one sees the other's flag.
      this.#upgrading = true;
      let isActivated = false;
      try {
        const refusal = validateActivation(release, await gather());
        if (refusal !== null) return refusal;
        await this.folder.select({ ...this.#selection, current, failed: null, trial: { ...trial, supervisor: null } });
        isActivated = true;
        return null;
      } finally {
        this.#upgrading = isActivated;
      }
    });
  }

  /**
   * The release from the folder, or null if the bundle must replace it. The copy of an installed release has other files than its signed
   * bundle, so `admit` may refuse it. What runs, and the way back, are never replaced.
   */
  async #findUsable(id: string, admit?: AdmitRelease): Promise<AetherRelease | null> {
    const held = await this.folder.find(id);
    const { current, previous } = this.#selection;
    if (held === null || admit === undefined || [this.running.id, current, previous].includes(id)) return held;
    return admit(this.folder.folderOf(id), id).then(
      () => held,
      () => null,
    );
  }

  /**
   * Copies the running release into the folder, and returns its id as the one to go back to. Null for a daemon that runs from its sources,
   * which goes back to them.
   */
  async #preserveRunning(staged?: AetherRelease): Promise<string | null> {
    const { files } = ownProgram();
    return files === null ? null : (await preserve(this.folder, this.running, files, staged)).id;
  }

  /** Runs `work` after all earlier work. An error of the disk or the bundle becomes a rejection, and the member runs on unchanged. */
  #inTurn<A>(work: () => Promise<A | Rejection>): Promise<A | Rejection> {
    const done = this.#queue
      .then(() => (this.#upgrading ? reject("not_ready", "this member is being upgraded", "try again in a moment") : work()))
      .catch((error: Error) => reject("conflict", error.message, "this member runs as before"));
    this.#queue = done;
    return done;
  }
}

/**
 * Why this member must not restart into the release now, or null. `spareRefusal` checks that the other members can do without it meanwhile.
 */
export function validateActivation(
  release: AetherRelease,
  [own, ...others]: readonly [PeerStatus, ...PeerStatus[]],
): Rejection | null {
  const fault = checkFeatureLevel(release, own.clusterLevel ?? 1);
  if (fault !== null) return reject("feature_level", fault.message, fault.hint);
  const busy = others.find(({ upgrading }) => upgrading === true);
  if (busy !== undefined)
    return reject("not_ready", `${busy.node} is being upgraded`, "one member at a time: try again in a moment");
  return spareRefusal([own, ...others]);
}
