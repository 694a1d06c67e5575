/** The body of a bundle, or of one of its parts, behind redirects and the environment's proxy. */
import { openFollowingRedirects } from "@aether/cloud/internal/http/outbound";
import { bundleBytesMax } from "@aether/node/internal/cluster/upgrade/archive";
import type { Shell } from "../terminal/shell.ts";

const silenceMs = 30_000;

export async function openDownload(url: URL, env: Shell["env"]): Promise<AsyncIterable<Buffer>> {
  const answer = await openFollowingRedirects(url, { env, withinMs: Infinity, silenceMs, bytesMax: bundleBytesMax });
  if (answer.status === 200) return answer.body;
  answer.destroy();
  throw new Error(`the server answers ${answer.status} ${answer.statusText}`);
}
