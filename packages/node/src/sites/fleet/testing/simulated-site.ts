/** A site that is only its key and its summary, for the tests of a hub and for the bench. */
import { generateKeyPairSync, hash, randomBytes, type KeyObject } from "node:crypto";
import type { Envelope, Statement, Summary } from "@aether/core/internal/sites/fleet/statement";
import { keyText, sealStatement } from "../envelope.ts";

export const makeSiteKey = () => generateKeyPairSync("ec", { namedCurve: "P-256" });

export class SimulatedSite {
  readonly name: string;
  keys: readonly { readonly publicKey: KeyObject; readonly privateKey: KeyObject }[] = [makeSiteKey()];
  clusterId = randomBytes(16).toString("hex");
  ancestors: readonly string[] = [];
  index = 100;
  /** Two copies of a site have different ones from where they part. */
  history = "";
  summary: Summary = {
    health: "healthy",
    phase: "multi-node",
    reasons: [],
    nodes: { total: 2, reachable: 2 },
    versions: ["0.6.0"],
    operations: [],
    profile: { name: "two-boxes", version: 7, deviations: 0 },
  };

  constructor(name: string) {
    this.name = name;
  }

  change(changes: Partial<Summary>): void {
    this.summary = { ...this.summary, ...changes };
    this.index = this.index + 1;
  }

  copy(changes: Partial<SimulatedSite> = {}): SimulatedSite {
    return Object.assign(new SimulatedSite(this.name), this, changes);
  }

  /** `at` is its own clock. */
  seal(hubTime: number | null, at = Date.now()): Envelope {
    const { name: site, clusterId, ancestors, index, summary } = this;
    const position = { index, chain: hash("sha256", `${this.history}${index}`), at };
    const keys = this.keys.map(({ publicKey }) => keyText(publicKey));
    const statement: Statement = { site, clusterId, keys, ancestors, position, hubTime, summary };
    return sealStatement(
      statement,
      this.keys.map(({ privateKey }) => privateKey),
    );
  }
}
