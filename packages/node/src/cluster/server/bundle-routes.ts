/** Bundles on their way to and from a member. Beside HttpApi, because they are bytes. */
import { spawn } from "node:child_process";
import type { IncomingMessage, ServerResponse } from "node:http";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { reject } from "@aether/core/internal/kernel/command";
import { bundlePartBytesMax } from "@aether/core/internal/cluster/upgrade/versions";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { MemberReleases } from "../upgrade/member-releases.ts";
import { sendProblem } from "../../base/http/problem.ts";

/** PUT /v1/member/bundle. Never rejects. */
export async function receiveBundle(
  releases: MemberReleases,
  query: URLSearchParams,
  req: IncomingMessage,
  res: ServerResponse,
): Promise<void> {
  const sha256 = query.get("sha256") ?? "";
  const offset = query.get("offset") ?? "";
  if (
    !/^[0-9a-f]{64}$/.test(sha256) ||
    !/^\d{1,12}$/.test(offset) ||
    !(Number(req.headers["content-length"]) <= bundlePartBytesMax)
  ) {
    const hint = `send ?sha256=HEX&offset=N, and at most ${bundlePartBytesMax} bytes with their content-length`;
    return sendProblem(res, reject("invalid", "this is no part of a bundle", hint), undefined, { connection: "close" });
  }
  const bytes = await buffer(req).catch(() => null);
  if (bytes === null) return void res.destroy();
  const answer = await releases.receive({ sha256, offset: Number(offset), bytes });
  if ("rejected" in answer) return sendProblem(res, answer);
  res.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(answer));
}

/** Concurrent downloads: as many as a cluster can have new members. */
const sendingMax = 7;
let sending = 0;

/** GET /v1/member/releases/{id}. Never rejects. */
export async function sendBundle(releases: MemberReleases, path: string, res: ServerResponse): Promise<void> {
  const id = (path.split("/").at(-1) ?? "").replace(/%2b/i, "+");
  if (!(await releases.holds(id))) return sendProblem(res, reject("not_found", "this member holds no such release", ""));
  if (sending >= sendingMax)
    return sendProblem(res, reject("too_many", `${sending} bundles are being sent`, "ask another member"));
  sending++;
  const tar = spawn("tar", ["-cf", "-", "-C", releases.folder.path, id], { stdio: ["ignore", "pipe", "ignore"] });
  const ended = new Promise((resolve) => tar.once("close", resolve).once("error", resolve));
  res.writeHead(200, { "content-type": "application/gzip" });
  const isSent = await succeeds(pipeline(tar.stdout, createGzip({ level: 1, chunkSize: 1 << 18 }), res, { end: false }));
  // An archive that lacks files must not look whole.
  if (isSent && (await ended) === 0) res.end();
  else res.destroy();
  tar.kill();
  sending--;
}
