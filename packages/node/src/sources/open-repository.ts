/** A source's repository with the member's real store, keys, artifacts and registries. */
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { canonicalHost } from "@aether/core/internal/workloads/secret/registry-login";
import type { EventStore } from "@aether/store/internal/types";
import { InputFault } from "../base/process/input-fault.ts";
import type { ArtifactService } from "../workloads/artifacts/service.ts";
import { parseImageName } from "../workloads/registry/reference.ts";
import { readImageSettings, resolveImage } from "../workloads/registry/resolve.ts";
import { routePasswordsRefusal } from "../workloads/secrets/route-passwords.ts";
import { seal } from "../workloads/secrets/seal.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";
import { Repository } from "./git/repository.ts";
import { storeArtifact } from "./git/store-artifact.ts";

interface Parts {
  readonly node: string;
  readonly store: EventStore;
  readonly secrets: MemberSecrets;
  readonly artifacts: ArtifactService;
  readonly daemon: { readonly clock: { readonly now: () => number } };
}

export const openRepository = ({ node, store, secrets, artifacts, daemon }: Parts, folder: string): Repository =>
  new Repository(folder, {
    get world() {
      return store.world;
    },
    clock: daemon.clock.now,
    submit: (command, actor = { name: node, role: "member" }) =>
      new Promise((resolve) => store.submit({ command, actor, request: null }, resolve)),
    lookUp: (reference) => secrets.lookUp(reference, "git"),
    async seal(path, value) {
      const refusal = routePasswordsRefusal(store.world, path, value);
      if (refusal !== null) throw new InputFault(refusal.message, refusal.hint);
      return seal((await secrets.keyring())[0], path, value);
    },
    resolveImage: (name, spec, signal) => {
      requireAllowed(name, spec);
      return resolveImage(secrets, name, spec.tenant, signal);
    },
    readImageSettings: (reference, spec, signal) => {
      requireReadable(reference, spec);
      return readImageSettings(secrets, reference, spec.tenant, signal);
    },
    storeArtifact: (path, digest, actor, signal) => storeArtifact(artifacts, path, digest, actor, signal),
  });

/** A tag makes the leader connect to the host that it names, and no tenant chooses where a member connects. */
export function requireAllowed(name: string, spec: SourceSpec): void {
  const { host, digest } = parseImageName(name);
  if (digest !== undefined || mayAsk(spec, host)) return;
  throw new InputFault(
    `the source may not ask ${host} for the digest of ${name}`,
    `name the image by its digest, or ask an operator for: aether git set NAME --registry ${host}`,
  );
}

/** The settings of an image are in its registry, also if a digest names it. */
export function requireReadable(reference: string, spec: SourceSpec): void {
  const { host } = parseImageName(reference);
  if (mayAsk(spec, host)) return;
  throw new InputFault(
    `the source may not ask ${host} for the settings of ${reference}`,
    `ask an operator for: aether git set NAME --registry ${host}`,
  );
}

const mayAsk = ({ tenant, registries = [] }: SourceSpec, host: string): boolean =>
  tenant === undefined || registries.map(canonicalHost).includes(host);
