/** GET /v1/member/log: this daemon's newest log lines as NDJSON, and with `follow` those that come. */
import type { ServerResponse } from "node:http";
import { logLinesMax } from "@aether/core/internal/api/log-limit";
import type { LogLine, LogTail } from "../../base/process/log-tail.ts";
import { wholeNumber } from "../../base/http/events-feed.ts";
import { sendProblem } from "../../base/http/problem.ts";

const heartbeatMs = 5_000;
/** A reader that is slower than the log loses its connection, and resumes. */
const waitingBytesMax = 1024 * 1024;

export function serveLog(tail: LogTail, query: URLSearchParams, res: ServerResponse): void {
  const from = wholeNumber(query, "from", 0, Number.MAX_SAFE_INTEGER);
  if (typeof from === "object" && from !== null) return sendProblem(res, from);
  const limit = wholeNumber(query, "limit", 1, logLinesMax);
  if (typeof limit === "object" && limit !== null) return sendProblem(res, limit);
  const write = (line: LogLine): void => {
    if (res.writableLength > waitingBytesMax) res.destroy();
    else res.write(`${JSON.stringify(line)}\n`);
  };
  res.writeHead(200, { "content-type": "application/x-ndjson" });
  for (const line of tail.read(from, limit ?? logLinesMax)) write(line);
  if (query.get("follow") !== "true") return void res.end();
  res.flushHeaders();
  const unfollow = tail.follow(write);
  const heartbeat = setInterval(() => res.write("\n"), heartbeatMs);
  res.on("close", () => {
    unfollow();
    clearInterval(heartbeat);
  });
}
