/** Updates (RFC 2136) and reads one zone at its primary server, with a TSIG key. */
import { randomInt } from "node:crypto";
import type { ZoneTarget } from "@aether/core/internal/delivery/discovery/feed-target";
import { classes, nameBytes, types, words } from "../../agent/delivery/dns/wire.ts";
import { exchange, rcodeOf, type Answer, type TsigKey } from "./tsig.ts";

type Target = Pick<ZoneTarget, "server" | "zone" | "keyName" | "algorithm" | "secret">;

const updateOpcode = 5 << 11;

export class ZoneClient {
  readonly #target: Target;
  readonly #key: TsigKey;
  readonly #signal: AbortSignal;

  /** `secret`: a file of tsig-keygen, or only the secret in it. */
  constructor(target: Target, secret: string, signal: AbortSignal) {
    const base64 = /\bsecret\s+"([^"]*)"/.exec(secret)?.[1] ?? secret.trim();
    if (!/^[A-Za-z0-9+/]{4,}={0,2}$/.test(base64))
      throw new Error(`${target.secret} is neither Base64 nor a key file of tsig-keygen`);
    this.#target = target;
    this.#key = { name: target.keyName, algorithm: target.algorithm, secret: Buffer.from(base64, "base64") };
    this.#signal = signal;
  }

  async update(prerequisites: readonly Buffer[], updates: readonly Buffer[]): Promise<void> {
    // The header: id, flags, and the counts of zones, prerequisites, updates and additional records.
    const head = [words(randomInt(2 ** 16), updateOpcode, 1, prerequisites.length, updates.length, 0), this.#question(types.SOA)];
    await this.#ask("update", Buffer.concat([...head, ...prerequisites, ...updates]), () => true);
  }

  /** Reads the zone, which begins and ends with its SOA (RFC 5936). */
  transfer(): Promise<readonly Answer[]> {
    let soas = 0;
    const request = Buffer.concat([words(randomInt(2 ** 16), 0, 1, 0, 0, 0), this.#question(types.AXFR)]);
    return this.#ask(
      "transfer",
      request,
      ({ answers }) => (soas += answers.filter(({ type }) => type === types.SOA).length) >= 2,
    );
  }

  async #ask(what: "transfer" | "update", request: Buffer, isLast: (answer: Answer) => boolean): Promise<readonly Answer[]> {
    const { server, zone, keyName } = this.#target;
    const failed = (why: string): Error => new Error(`the ${what} of zone ${zone} at ${server} failed: ${why}`);
    const answers = await exchange(server, this.#key, request, isLast, this.#signal).catch((error: Error) =>
      Promise.reject(failed(error.message)),
    );
    const rcode = answers.map(rcodeOf).at(-1) ?? "";
    const causes: Record<string, string> = {
      REFUSED: `allow the key ${keyName} to ${what} it`,
      NOTAUTH: "the server does not have that zone",
      YXDOMAIN: "somebody has just taken one of the names",
    };
    if (rcode !== "NOERROR") throw failed(`${rcode}; ${causes[rcode] ?? "see the server's log"}`);
    return answers;
  }

  #question(type: number): Buffer {
    return Buffer.concat([nameBytes(this.#target.zone), words(type, classes.IN)]);
  }
}
