/** All that an unclaimed management host answers: `POST /claim` (docs/internals/bundles.md). One listener has one code. */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { readAtMost } from "@aether/system/internal/read-at-most";
import { makeOwnKey } from "../../base/pki/self-signed.ts";
import { keyFingerprint } from "../../cluster/enrollment/join-file.ts";
import { createAnonymousServer } from "../../cluster/enrollment/anonymous-server.ts";
import { isSameProof } from "../../cluster/enrollment/proof.ts";
import { claimantProof, claimPath, hostProof, type Claimant, type Grant } from "./code.ts";

export const claimLimits = { tries: 5, lifeMs: 3_600_000, bodyBytes: 2_048 } as const;

export interface ClaimOptions {
  readonly host: string;
  readonly port: number;
  readonly code: string;
  /** Makes the claimant an operator. If it rejects, the claimant is told why, and the code stays valid. */
  readonly grant: (claimant: Claimant) => Promise<Grant>;
  readonly onWrongCode: (from: string) => void;
  /** The code has expired, or its tries are used up. The listener stays, to say so. */
  readonly onVoid: (why: string) => void;
}

export interface ClaimListener {
  readonly port: number;
  /** Resolves with the operator's name when they have their answer, or have left. */
  readonly claimed: Promise<string>;
  close(): Promise<void>;
}

interface Answer {
  readonly status: number;
  readonly body: object;
  readonly operator?: string;
}

const refusal = (status: number, why: string): Answer => ({ status, body: { why } });

/** Rejects when the port cannot be had. */
export async function listenForClaim(o: ClaimOptions): Promise<ClaimListener> {
  const own = await makeOwnKey("unclaimed management host");
  const tlsKey = keyFingerprint(new X509Certificate(own.certificate).publicKey);
  const claim = new Claim(o, tlsKey);
  const server = createAnonymousServer(own);
  const claimed = new Promise<string>((resolve) => {
    server.on("request", (req, res) => {
      claim.answer(req).then(
        ({ status, body, operator }) => {
          res.writeHead(status, { "content-type": "application/json", connection: "close" }).end(JSON.stringify(body));
          if (operator === undefined) return;
          if (res.closed) resolve(operator);
          else res.once("close", () => resolve(operator));
        },
        // The peer has left in the middle of its request.
        () => req.socket.destroy(),
      );
    });
  });
  await once(server.listen({ host: o.host, port: o.port }), "listening");
  // A timer is not moved by the clock, which an offline host often has set soon after its installation.
  const late = setTimeout(() => claim.cancel("the code has expired"), claimLimits.lifeMs);
  return {
    port: (server.address() as AddressInfo).port,
    claimed,
    async close() {
      clearTimeout(late);
      const closed = once(server.close(), "close");
      server.closeAllConnections();
      await closed;
    },
  };
}

class Claim {
  readonly #options: ClaimOptions;
  readonly #tlsKey: string;
  #triesLeft: number = claimLimits.tries;
  /** Why the code is worth nothing any more. */
  #void: string | null = null;
  /** Set while a claim is being granted, and for good once one is. */
  #isTaken = false;

  constructor(options: ClaimOptions, tlsKey: string) {
    this.#options = options;
    this.#tlsKey = tlsKey;
  }

  cancel(why: string): void {
    if (this.#void !== null) return;
    this.#void = why;
    this.#options.onVoid(why);
  }

  async answer(req: IncomingMessage): Promise<Answer> {
    if (req.method !== "POST" || req.url !== claimPath) return refusal(404, "this host waits for: aether cluster claim HOST");
    const body = parseJson((await readAtMost(req, claimLimits.bodyBytes))?.toString("utf8") ?? "");
    const { name, publicKey, proof } = isRecord(body) ? body : {};
    if (typeof name !== "string" || typeof publicKey !== "string") return refusal(400, "this is no claim");
    // Nothing is awaited from here until #isTaken is set, so claims that arrive together get no more tries, and one grant.
    if (this.#isTaken) return refusal(409, "somebody else has given the code");
    if (this.#void !== null) return refusal(410, this.#void);
    const claimant = { name, publicKey };
    if (!isSameProof(claimantProof(this.#options.code, this.#tlsKey, claimant), proof)) return this.#refuseCode(req);
    this.#isTaken = true;
    try {
      const grant = await this.#options.grant(claimant);
      return {
        status: 201,
        body: { ...grant, proof: hostProof(this.#options.code, this.#tlsKey, claimant, grant) },
        operator: name,
      };
    } catch (error) {
      this.#isTaken = false;
      return refusal(503, errorText(error));
    }
  }

  #refuseCode(req: IncomingMessage): Answer {
    this.#triesLeft -= 1;
    this.#options.onWrongCode(req.socket.remoteAddress ?? "");
    if (this.#triesLeft > 0) return refusal(403, `the code is wrong; tries left: ${this.#triesLeft}`);
    const why = `a wrong code was given ${claimLimits.tries} times`;
    this.cancel(why);
    return refusal(410, why);
  }
}
