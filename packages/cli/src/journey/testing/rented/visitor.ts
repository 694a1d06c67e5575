/** A visitor of the project `notes`, on a computer outside the cluster: writes a note through one entrance, and reads it back through the next. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import type { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { eventually } from "../eventually.ts";

/** It only bounds the loop. The long form of the test can take half an hour beside other clusters. */
const lifeMs = 7_200_000;
const patiently = (attempt: () => void): Promise<void> => eventually(180_000, 200, attempt);

/** Sent with each request. */
export const visitorCookie = "session=of-the-visitor";

export class NotesVisitor {
  /** The addresses that the site's name resolves to. */
  entrances: readonly string[] = [];
  /** The notes that the site has answered with 200. */
  readonly acknowledged: number[] = [];
  /** Why a visit has failed. */
  readonly failures: string[] = [];
  /** The visits that have written a note and read it back. */
  visits = 0;
  /** The command that runs curl on the visitor's computer. */
  readonly #curl: readonly [string, ...string[]];
  #loop: Promise<void> = Promise.resolve();
  #endsAt = 0;
  #lastNote = 0;

  constructor(curl: readonly [string, ...string[]]) {
    this.#curl = curl;
  }

  static async arrive(lab: Pick<HostsLab, "connectOutsider">): Promise<NotesVisitor> {
    return new NotesVisitor(["nsenter", `--net=${await lab.connectOutsider("visitor", 100)}`, "curl"]);
  }

  begin(entrances: readonly string[], pauseMs = 300): void {
    this.entrances = entrances;
    this.#endsAt = performance.now() + lifeMs;
    this.#loop = this.#visitUntilTheEnd(pauseMs);
  }

  async leave(): Promise<void> {
    this.#endsAt = 0;
    await this.#loop;
  }

  /** Waits for a visit through every entrance, so many times. */
  async untilVisited(rounds = 1): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      const goal = this.visits + this.entrances.length;
      await patiently(() => assert(this.visits >= goal, `not visited: ${this.failures.at(-1)}`));
    }
  }

  /** Waits until it has been served through every entrance without a failure, and forgets the failures until then. */
  async untilServed(): Promise<void> {
    let goal = this.visits + this.entrances.length;
    let lastFailures: readonly string[] = [];
    await patiently(() => {
      if (this.failures.length > 0) {
        lastFailures = this.failures.splice(0);
        goal = this.visits + this.entrances.length;
      }
      assert(this.visits >= goal, `not served: ${lastFailures.join("\n")}`);
    });
  }

  /** Beside the visits. */
  writeNote(entrance: string): Promise<void> {
    return this.#write(entrance, ++this.#lastNote);
  }

  /** `place`: an address, with a port unless that is 80. */
  async readNotes(place: string): Promise<readonly number[]> {
    const lines = (await this.#ask(place, "notes")).split("\n");
    return lines.filter((line) => line !== "").map(Number);
  }

  /** Acknowledged notes that the site does not show. */
  async missing(): Promise<readonly number[]> {
    const acknowledged = [...this.acknowledged];
    const shown = new Set(await this.readNotes(this.#entrance(0)));
    return acknowledged.filter((note) => !shown.has(note));
  }

  /** Keeps a slow request open at this entrance, one after the other. Resolves with why the first one has failed. */
  async keepRequestOpen(entrance: string): Promise<string> {
    try {
      while (performance.now() < this.#endsAt) await this.#ask(entrance, "slow");
      return "the visitor has left";
    } catch (error) {
      return (error as Error).message;
    }
  }

  async #visitUntilTheEnd(pauseMs: number): Promise<void> {
    while (performance.now() < this.#endsAt) {
      await this.#visit(++this.#lastNote).catch((error: Error) =>
        this.failures.push(`${new Date().toISOString()} ${error.message}`),
      );
      await sleep(pauseMs);
    }
  }

  async #visit(note: number): Promise<void> {
    await this.#write(this.#entrance(note), note);
    const shown = await this.readNotes(this.#entrance(note + 1));
    if (!shown.includes(note)) throw new Error(`the note ${note} was acknowledged, and is not shown`);
    this.visits++;
  }

  async #write(entrance: string, note: number): Promise<void> {
    await this.#ask(entrance, `notes?${note}`);
    this.acknowledged.push(note);
  }

  #entrance(turn: number): string {
    return this.entrances[turn % this.entrances.length] ?? "";
  }

  async #ask(place: string, page: string): Promise<string> {
    const url = `http://${place}/cgi-bin/${page}`;
    const options = ["--silent", "--show-error", "--fail-with-body", "--max-time", "10", "--noproxy", "*"];
    const headers = ["--header", "Host: notes.example.com", "--cookie", visitorCookie];
    const [program, ...words] = [...this.#curl, ...options, ...headers, url];
    const { stdout } = await promisify(execFile)(program, words).catch((error: { stdout: string; stderr: string }) => {
      throw new Error(`${url}: ${error.stderr.trim()} ${error.stdout.trim()}`);
    });
    return stdout;
  }
}
