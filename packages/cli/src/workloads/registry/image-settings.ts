/** Reads what an image in a registry says of how it is run. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import * as Schema from "effect/Schema";
import { parseJson } from "@aether/core/internal/kernel/json";
import { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { withRegistry } from "@aether/node/internal/workloads/registry/client";
import { clientOf, type Api } from "../../base/context/api.ts";
import { throwAsFailure } from "../../base/terminal/input-fault.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { findLogin } from "./login.ts";
import { parseReference } from "./reference.ts";

/** Where this computer has no login or no way to the registry, a member asks with the login of this tenant. */
export interface AskingCluster {
  readonly api: Api;
  readonly tenant: string | undefined;
}

const readMsMax = 20_000;
const isSettings = Schema.is(ImageSettings);

/** Throws a Failure. */
export async function readRegistrySettings(
  name: string,
  shell: Pick<Shell, "env" | "home">,
  cluster?: AskingCluster,
): Promise<ImageSettings> {
  const image = parseReference(name);
  const logins = { find: () => findLogin(image, shell.env), remedy: `podman login ${image.host}` };
  try {
    return await withRegistry(
      image,
      logins,
      async (registry) => {
        const digest = image.digest ?? (await registry.digest());
        return remembered(shell.home, digest, () => registry.settings(digest));
      },
      AbortSignal.timeout(readMsMax),
    );
  } catch (error) {
    if (cluster === undefined) return throwAsFailure(error);
    return askMember(name, shell.home, cluster).catch(() => throwAsFailure(error));
  }
}

async function askMember(image: string, home: string, { api, tenant }: AskingCluster): Promise<ImageSettings> {
  const { images } = clientOf(api);
  const { reference } = await images.resolve({ query: { image, tenant }, timeoutMs: 30_000 });
  return remembered(home, reference, async () => {
    const { settings } = await images.settings({ query: { image: reference, tenant }, timeoutMs: 30_000 });
    return settings;
  });
}

/** Docker Hub counts each reading of a manifest as a pull, and what a digest names never changes. */
async function remembered(home: string, digest: string, read: () => Promise<ImageSettings>): Promise<ImageSettings> {
  const file = join(home, "image-settings", `${digest.slice(-64)}.json`);
  const known = parseJson(await readFile(file, "utf8").catch(() => ""));
  if (isSettings(known)) return known;
  const settings = await read();
  await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    .then(() => writeFile(file, JSON.stringify(settings)))
    .catch(() => undefined);
  return settings;
}
