/** What signers sign of a rollout's system (docs/internals/identity.md). Agents load it, so it needs no Effect. */
import { declarationDigest } from "../../identity/signature/declaration.ts";
import type { System } from "./protocol.ts";

export const digestToSign = (system: System): string => (system.driver === "image" ? system.id : declarationDigest(system));

/** A rollback names only the id of a system that the node has run, and needs no signature. */
export const isKeptSystem = (system: System): boolean =>
  system.driver === "image"
    ? system.artifact === undefined
    : system.driver === "nixos" && (system.flake ?? system.storePath) === undefined;
