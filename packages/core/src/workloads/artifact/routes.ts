/**
 * The routes of artifacts. Those without `read`, `list` or `command` have a handler in the daemon, which stores the bytes. The steps of an
 * upload are in docs/internals/workloads.md.
 */
import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, listQuery, named, nextPage, paging, wholeNumber, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { Digest } from "../spec/spec.ts";
import { DeleteArtifact } from "./commands.ts";
import { ArtifactBytes, NewTag, Tag } from "./events.ts";
import { findArtifacts, isNamed } from "./find.ts";
import { artifactBytesMax, partBytes, tagText } from "./names.ts";
import { artifacts, tagsFor, findUsers } from "./state.ts";

const Names = Schema.Array(Schema.String);
const summary = { digest: Schema.String, bytes: Count, tags: Schema.Array(Tag) };
const ArtifactSummary = named("ArtifactSummary", Schema.Struct(summary));
export type ArtifactSummary = typeof ArtifactSummary.Type;

const ArtifactShown = named("Artifact", Schema.Struct({ index: Count, ...Tag.fields, ...summary, workloads: Names }));
export type ArtifactShown = typeof ArtifactShown.Type;

const copy = { state: Schema.Literals(["held", "copying", "missing", "unknown"]), why: Schema.optionalKey(Schema.String) };
const RemoteCopy = Schema.Struct(copy);
export type RemoteCopy = typeof RemoteCopy.Type;
/** One member's copy. In `remote` the leader adds what it knows of the copy at the backups' remote. */
const Copy = named(
  "ArtifactCopy",
  Schema.Struct({ node: Schema.String, ...copy, received: Count, remote: Schema.optionalKey(RemoteCopy) }),
);
export type Copy = typeof Copy.Type;

const UploadRequest = named(
  "UploadRequest",
  Schema.Struct({ bytes: ArtifactBytes, tag: Schema.optionalKey(NewTag), proof: Schema.optionalKey(Digest) }),
);
export type UploadRequest = typeof UploadRequest.Type;
const Upload = named(
  "Upload",
  Schema.Struct({ state: Schema.Literals(["receiving", "copying", "stored"]), received: Count, copies: Schema.Array(Copy) }),
);
export type Upload = typeof Upload.Type;

export const partQuery = { offset: wholeNumber(0, artifactBytesMax), bytes: wholeNumber(1, artifactBytesMax) };
const byReference = { reference: Schema.String };
const byDigest = { digest: Digest };

export const artifactRoutes = routeGroup("artifacts", "Files that workloads run from.", {
  list: route({
    method: "GET",
    path: "/v1/artifacts",
    roles: readers,
    tenants: "own",
    summary: "The artifacts, by digest",
    description: paging,
    query: listQuery,
    success: named("Artifacts", Schema.Struct({ index: Count, artifacts: Schema.Array(ArtifactSummary), ...nextPage })),
    list: {
      name: "artifacts",
      tables: [artifacts],
      show: (rows, digest, { caller }): ArtifactSummary | undefined => {
        const row = rows.get(artifacts, digest)?.row;
        const tags = tagsFor(caller, row);
        return row === undefined || tags.length === 0 ? undefined : { digest, bytes: row.bytes, tags };
      },
    },
  }),
  get: route({
    method: "GET",
    path: "/v1/artifacts/{reference}",
    roles: readers,
    tenants: "own",
    summary: "One artifact, and the workloads that name it",
    description: "By NAME:VERSION, by NAME for its newest upload, or by at least 12 digits of its digest.",
    params: byReference,
    query: consistency,
    success: ArtifactShown,
    read: (world, { params, index, caller }) => {
      const found = findArtifacts(world, params.reference, caller);
      if ("rejected" in found) return found;
      const [{ digest, row, tag }] = found;
      return { index, ...tag, digest, bytes: row.bytes, tags: tagsFor(caller, row), workloads: findUsers(world, digest, caller) };
    },
  }),
  remove: route({
    method: "DELETE",
    path: "/v1/artifacts/{reference}",
    roles: ["operator"],
    tenants: "own",
    summary: "Delete one version, or all versions of a digest",
    params: byReference,
    success: writtenWith({ digest: Schema.String, deleted: Schema.Array(Schema.String), left: Schema.Array(Schema.String) }),
    readFirst: true,
    command: (world, { params: { reference }, caller }) => {
      const found = findArtifacts(world, reference, caller);
      if ("rejected" in found) return found;
      const [{ digest, tag }] = found;
      // A reference by digest deletes all versions.
      if (!isNamed(tag, reference)) return DeleteArtifact.unparsed(digest, {});
      if (found.length === 1) return DeleteArtifact.unparsed(digest, { tag: tagText(tag) });
      return reject(
        "conflict",
        `${reference} has ${found.length} versions`,
        `name one as NAME:VERSION; see: aether artifact list ${reference}`,
      );
    },
  }),
  copies: route({
    method: "GET",
    path: "/v1/artifacts/{digest}/copies",
    roles: readers,
    tenants: "own",
    summary: "Which members hold an artifact",
    params: byDigest,
    success: Schema.Struct({ copies: Schema.Array(Copy) }),
  }),
  onlyOn: route({
    method: "GET",
    path: "/v1/nodes/{name}/last-copies",
    roles: ["operator"],
    summary: "The artifacts that this node holds, and no other member that answers",
    params: { name: Schema.String },
    success: Schema.Struct({ digests: Names }),
  }),
  upload: route({
    method: "POST",
    path: "/v1/artifacts/{digest}/upload",
    roles: ["operator"],
    tenants: "own",
    summary: "Begin, resume or finish an upload at this member",
    description:
      "Repeat it until `state` is `stored`. When it is `receiving`, send the bytes from `received` on first. " +
      "A tenant's people add `proof`: the digest of the tenant's name, a line feed and the content.",
    params: byDigest,
    payload: UploadRequest,
    success: Upload,
  }),
  append: route({
    method: "PUT",
    path: "/v1/artifacts/{digest}/bytes",
    roles: ["operator"],
    tenants: "own",
    summary: "Send this member up to 1 MiB of an artifact",
    description: "`bytes` is the size of the whole. Go on at the offset `received`.",
    raw: "application/json",
    params: byDigest,
    query: partQuery,
    payload: Schema.Uint8Array,
    bodyBytesMax: partBytes,
    success: Schema.Struct({ received: Count }),
  }),
  download: route({
    method: "GET",
    path: "/v1/artifacts/{digest}/bytes",
    roles: ["member", "operator"],
    summary: "This member's copy of an artifact, or one `Range` of it",
    raw: "application/octet-stream",
    params: byDigest,
    success: Schema.Uint8Array,
  }),
  held: route({
    method: "GET",
    path: "/v1/peer/artifacts",
    roles: ["member"],
    summary: "The digests that this member holds",
    success: Schema.Struct({ digests: Names }),
  }),
  hold: route({
    method: "POST",
    path: "/v1/peer/artifacts/{digest}",
    roles: ["member"],
    summary: "Make this member verify or fetch its copy",
    params: byDigest,
    payload: Schema.Struct({ bytes: ArtifactBytes }),
    success: Copy,
  }),
});
