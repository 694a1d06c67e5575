/** Files as texts, for clients that have no reader of their own. The daemon has the handlers, and loads the readers at the first request. */
import * as Schema from "effect/Schema";
import { Array as List, NullOr, optionalKey as optional, String as Text, Struct } from "effect/Schema";
import { matching, text } from "../../kernel/fields.ts";
import { publicField, PublicJson } from "../../kernel/private-fields.ts";
import { consistency, Count, named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { StakesShape } from "../../cluster/consent/commands.ts";
import { Digest, Name } from "../../workloads/spec/spec.ts";
import { Fit } from "../apply/shapes.ts";
import { DeclaredObject } from "../object/object.ts";

/** What the client has at a path that the file names. */
const Beside = Struct({
  type: Schema.Literals(["file", "folder", "none"]),
  /** In base64. Null: it is too large to be included. */
  content: optional(NullOr(text(2 ** 18))),
  /** Of the file, or the packed folder. The client uploads it before it applies the plan. */
  artifact: optional(Struct({ digest: Digest, name: text(255) })),
});
export type Beside = typeof Beside.Type;

export const FileRequest = Struct({
  name: matching(/^[^/\p{Cc}]{1,255}$/u, "the file's name, such as web.toml"),
  /** A member does nothing else while it reads. */
  text: text(2 ** 18),
  /** For `${env:NAME}`. The member's own variables hold its credentials, and are never used. */
  env: optional(Schema.Record(Text, text(4_096))),
  /** By the paths as they are written. */
  beside: optional(Schema.Record(Text, Beside)),
  stage: optional(Name),
  replace: optional(Schema.Boolean),
  /** Only finds the faults of the text: no registry and no node is asked. */
  check: optional(Schema.Boolean),
});
export type FileRequest = typeof FileRequest.Type;

const FileFault = Struct({ line: Count, column: Count, message: Text, hint: Text });
export type FileFault = typeof FileFault.Type;

export const FileChange = Struct({
  kind: Text,
  name: Text,
  action: Text,
  /** Values are TOML; null where the key is not there. */
  keys: List(Struct({ key: Text, before: NullOr(Text), after: NullOr(Text) })),
  deployments: List(Text),
  /** By id: the names of the deployments, where they differ. */
  names: optional(Schema.Record(Text, Text)),
});
export type FileChange = typeof FileChange.Type;

export const FilePlan = named(
  "FilePlan",
  Struct({
    /** With any, nothing else counts: ask again with these in `beside`. */
    needs: List(Struct({ path: Text, what: Schema.Literals(["type", "content", "artifact"]) })),
    faults: List(FileFault),
    notes: List(Text),
    /** Null after a check, and if the text has faults. */
    plan: NullOr(
      Struct({
        /** They hold only what the caller has sent. */
        objects: publicField(List(DeclaredObject)),
        revision: Text,
        changes: List(FileChange),
        /** What a person should agree to first. */
        warnings: List(Text),
        fit: Fit,
        /** Left out when nothing is at stake. */
        stakes: optional(StakesShape),
        /** The git sources that own some of the changed objects. */
        sources: List(Text),
      }),
    ),
  }),
);
export type FilePlan = typeof FilePlan.Type;

/** `faults`: why applying the text would change the object. */
const ObjectFile = named("ObjectFile", Struct({ name: Text, text: Text, faults: List(Text) }));
export type ObjectFile = typeof ObjectFile.Type;

export const fileRoutes = routeGroup("files", "Workload files, blueprints and fleet files, as text.", {
  ofObject: route({
    method: "GET",
    path: "/v1/objects/{kind}/{name}/file",
    roles: readers,
    tenants: "own",
    summary: "One object, as `aether export` writes it",
    params: { kind: Text, name: Text },
    query: consistency,
    success: ObjectFile,
  }),
  plan: route({
    method: "POST",
    path: "/v1/files/plan",
    roles: ["operator"],
    tenants: "own",
    summary: "The faults of a file with their lines, and what applying it would change",
    description:
      "It changes nothing. `needs` lists the paths beside the file that the member must know of: repeat the request with them in `beside`. " +
      "To apply the plan, upload those artifacts, and send its `objects` and `revision` to `PUT /v1/objects`.",
    payload: FileRequest,
    bodyBytesMax: 2 * 2 ** 20,
    success: FilePlan,
  }),
  schema: route({
    method: "GET",
    path: "/v1/file-schemas/{kind}",
    roles: readers,
    tenants: "own",
    summary: "The JSON Schema of a kind of file",
    params: { kind: Schema.Literals(["workload", "blueprint", "fleet"]) },
    success: PublicJson,
  }),
});
