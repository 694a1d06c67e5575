/** A host that boots the image, speaks the install protocol with the cluster, and then waits for a person. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { anInventory } from "@aether/core/internal/metal/hardware/testing/inventories";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import { bootFakeInstaller } from "@aether/node/internal/metal/installs/testing/fake-installer";
import { workerClass } from "@aether/node/internal/metal/installs/testing/worker-fleet";
import { connectContext } from "../../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../../base/context/contexts.ts";
import { readCredentials } from "../../../base/context/credentials.ts";
import type { PageShell } from "../../../testing/page-shell.ts";

const fleet = `${workerClass}
[rules.lab]
match = { serial = "<glob> LAB-*" }
class = "worker"
name = "worker-{n}"
`;

/** Resolves with what switches it off. Its serial number is "LAB-" and `serial`. */
export async function bootWaitingMachine(shell: PageShell, serial: string): Promise<() => void> {
  writeFileSync(join(shell.folder, "fleet.toml"), fleet);
  const declared = await shell.run(
    "aether artifact upload cluster.toml --name debian --version 12 && aether apply fleet.toml --yes",
  );
  if (declared.code !== 0) throw new Error(declared.printed.join("\n"));
  const context = chooseContext(await readContexts(join(shell.folder, "home/.aether")), "local", undefined);
  const token = makeToken(context.cluster.id, (await readCredentials(context)).ca);
  const connection = await connectContext(context);
  await connection.api
    .call("POST", apiPaths.imageTokens.create, { body: { hash: token.hash } })
    .finally(() => connection.close());
  const facts = anInventory(1);
  const power = new AbortController();
  const box = { facts: { ...facts, identity: { ...facts.identity, serial: `LAB-${serial}` } } };
  bootFakeInstaller(box, { addresses: context.endpoints, token: token.text, signal: power.signal }).catch(() => undefined);
  return () => power.abort();
}
