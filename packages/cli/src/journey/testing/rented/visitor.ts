/** A visitor of the project `notes`, on a computer outside the cluster: writes a note through one entrance, and reads it back through the next. */
import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { expect } from "vitest";
import type { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";

const pauseMs = 300;
/** It only bounds the loop. The long form of the test can take half an hour beside other clusters. */
const lifeMs = 7_200_000;
const patiently = { timeout: 180_000, interval: 200 };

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
  readonly #network: string;
  #loop: Promise<void> = Promise.resolve();
  #endsAt = 0;

  private constructor(network: string) {
    this.#network = network;
  }

  static async arrive(lab: HostsLab): Promise<NotesVisitor> {
    return new NotesVisitor(await lab.connectOutsider("visitor", 100));
  }

  begin(entrances: readonly string[]): void {
    this.entrances = entrances;
    this.#endsAt = performance.now() + lifeMs;
    this.#loop = this.#visitUntilTheEnd();
  }

  async leave(): Promise<void> {
    this.#endsAt = 0;
    await this.#loop;
  }

  /** Waits for a visit through every entrance, so many times. */
  async untilVisited(rounds = 1): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      const goal = this.visits + this.entrances.length;
      await expect.poll(() => this.visits, patiently).toBeGreaterThanOrEqual(goal);
    }
  }

  /** Waits until it has been served through every entrance without a failure, and forgets the failures until then. */
  async untilServed(): Promise<void> {
    let goal = this.visits + this.entrances.length;
    let lastFailures: readonly string[] = [];
    const progress = (): string => {
      if (this.failures.length > 0) {
        lastFailures = this.failures.splice(0);
        goal = this.visits + this.entrances.length;
      }
      return this.visits >= goal ? "served" : `not served: ${lastFailures.join("\n")}`;
    };
    await expect.poll(progress, patiently).toBe("served");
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

  async #visitUntilTheEnd(): Promise<void> {
    for (let note = 1; performance.now() < this.#endsAt; note++) {
      await this.#visit(note).catch((error: Error) => this.failures.push(`${new Date().toISOString()} ${error.message}`));
      await sleep(pauseMs);
    }
  }

  async #visit(note: number): Promise<void> {
    await this.#ask(this.#entrance(note), `notes?${note}`);
    this.acknowledged.push(note);
    const shown = await this.readNotes(this.#entrance(note + 1));
    if (!shown.includes(note)) throw new Error(`the note ${note} was acknowledged, and is not shown`);
    this.visits++;
  }

  #entrance(turn: number): string {
    return this.entrances[turn % this.entrances.length] ?? "";
  }

  async #ask(place: string, page: string): Promise<string> {
    const url = `http://${place}/cgi-bin/${page}`;
    const options = ["--silent", "--show-error", "--fail-with-body", "--max-time", "10", "--noproxy", "*"];
    const headers = ["--header", "Host: notes.example.com", "--cookie", visitorCookie];
    const words = [`--net=${this.#network}`, "curl", ...options, ...headers, url];
    const { stdout } = await promisify(execFile)("nsenter", words).catch((error: { stdout: string; stderr: string }) => {
      throw new Error(`${url}: ${error.stderr.trim()} ${error.stdout.trim()}`);
    });
    return stdout;
  }
}
