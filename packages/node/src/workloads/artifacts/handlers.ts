/** Handlers of the routes that need artifacts' bytes. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { noArtifact } from "@aether/core/internal/workloads/artifact/find";
import { digestPattern, partBytes } from "@aether/core/internal/workloads/artifact/names";
import { artifactRoutes, partQuery } from "@aether/core/internal/workloads/artifact/routes";
import { artifacts, tagsFor } from "@aether/core/internal/workloads/artifact/state";
import { reject } from "@aether/core/internal/kernel/command";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import { sendArtifact } from "./serve.ts";
import type { ArtifactService } from "./service.ts";
import { advanceUpload, appendPart } from "./upload.ts";
import { sendProblem } from "../../base/http/problem.ts";
import { handle, handleRaw, type Handler, type RawRequest } from "../../cluster/server/handler.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";
import { scopeOfCaller } from "@aether/core/internal/identity/scope/rights";

const { routes } = artifactRoutes;
const decodeQuery = Schema.decodeUnknownOption(Schema.Struct(partQuery));
const digestIn = ({ pathname }: URL): string => (pathname.split("/").at(-2) ?? "").replace(/%3a/i, ":");

export const downloadHandler: Handler<Pick<ArtifactService, "folder" | "recheck">> = handleRaw(
  routes.download,
  (service, { call, req, res }) => sendArtifact(service, digestIn(call.url), req, res),
);

export const artifactHandlers: readonly Handler<ArtifactService>[] = [
  handle(routes.upload, (service, { params, payload, caller }) => advanceUpload(service, params.digest, payload, caller)),
  handleRaw(routes.append, receivePart),
  downloadHandler,
  handle(routes.copies, async (service, { params: { digest }, caller }) => {
    const row = worldFor(service.parts.store.world, caller).get(artifacts, digest)?.row;
    return row === undefined || tagsFor(caller, row).length === 0
      ? noArtifact(digest)
      : { copies: await service.holdEverywhere(digest, row.bytes) };
  }),
  handle(routes.onlyOn, async (service, { params }) => ({ digests: await service.onlyOn(params.name) })),
  handle(routes.held, async ({ folder }) => ({ digests: await folder.held() })),
  handle(routes.hold, (service, { params, payload, caller }) => service.hold(params.digest, payload.bytes, caller.name)),
];

async function receivePart(service: ArtifactService, { call: { url, caller }, req, res }: RawRequest): Promise<void> {
  const digest = digestIn(url);
  const query = Option.getOrNull(decodeQuery(Object.fromEntries(url.searchParams)));
  const length = Number(req.headers["content-length"] ?? Infinity);
  if (query === null || !digestPattern.test(digest) || length > Math.min(partBytes, query.bytes - query.offset)) {
    const hint = `send ?offset=N&bytes=SIZE, and at most ${partBytes} bytes with their content-length`;
    return sendProblem(res, reject("invalid", "this is no part of an artifact", hint), undefined, { connection: "close" });
  }
  // `buffer` of node:stream/consumers would copy the bytes twice more, through a Blob.
  const pieces = (await req.toArray().catch(() => null)) as Buffer[] | null;
  if (pieces === null) return void res.destroy();
  const tenant = tenantOf(caller);
  const refusal =
    tenant === undefined ? null : await service.tenantUploads.admit(service.parts.store.world, tenant, digest, query.bytes);
  if (refusal !== null) return sendProblem(res, refusal);
  const answer = await appendPart(
    service,
    { ...query, digest },
    Buffer.concat(pieces),
    scopeOfCaller(service.parts.store.world, caller),
  );
  if ("rejected" in answer) return sendProblem(res, answer);
  res.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(answer));
}
