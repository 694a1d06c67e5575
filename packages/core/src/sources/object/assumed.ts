/** Events for a draft, on which a change is tried before its artifacts are uploaded and its secrets are set. */
import type { DecideContext } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { qualified, tenantOf } from "../../kernel/tenancy.ts";
import { ArtifactTagged } from "../../workloads/artifact/events.ts";
import { shortDigest } from "../../workloads/artifact/names.ts";
import { SecretSet } from "../../workloads/secret/events.ts";
import { inTenant } from "../../workloads/spec/secrets.ts";

export const assumeUploaded = (digest: string, { actor, at }: DecideContext): DomainEvent =>
  ArtifactTagged.of(digest, {
    name: qualified("upload", tenantOf(actor)),
    version: shortDigest(digest),
    file: "upload",
    temporary: true,
    uploaded: at,
    by: actor.name,
    bytes: 1,
  });

export const assumeSet = (name: string, { actor }: DecideContext): DomainEvent =>
  SecretSet.of(inTenant(name, tenantOf(actor)), { sealed: { keyId: "0".repeat(16), data: "0".repeat(40) } });
